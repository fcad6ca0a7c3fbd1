package io.ssyncd.system;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.testkit.DaemonMember;

/** The part of a member's status that says where a farm's sessions come from. */
public final class FarmStatusJson {
  private FarmStatusJson() {}

  public static JsonNode of(DaemonMember member, String farm) {
    return findEntry(member, "sources", farm);
  }

  /** Such as {@code sinks}. */
  static JsonNode findEntry(DaemonMember member, String array, String scope) {
    JsonNode all = member.status().map(s -> s.path(array)).orElse(MissingNode.getInstance());
    for (JsonNode one : all) {
      if (one.path("scope").asText().equals(scope)) {
        return one;
      }
    }
    return MissingNode.getInstance();
  }
}
