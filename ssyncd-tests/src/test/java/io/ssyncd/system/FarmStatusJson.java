package io.ssyncd.system;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.testkit.TestClusterMember;

/** Extracts the entry for one farm from a member's status JSON. */
public final class FarmStatusJson {
  private FarmStatusJson() {}

  public static JsonNode of(TestClusterMember member, String farm) {
    return findEntry(member, "sources", farm);
  }

  /**
   * Returns the entry for a farm or table from a status array such as {@code sinks}, or a missing
   * node if there is none.
   */
  static JsonNode findEntry(TestClusterMember member, String array, String scope) {
    JsonNode all = member.status().map(s -> s.path(array)).orElse(MissingNode.getInstance());
    for (JsonNode one : all) {
      if (one.path("scope").asText().equals(scope)) {
        return one;
      }
    }
    return MissingNode.getInstance();
  }
}
