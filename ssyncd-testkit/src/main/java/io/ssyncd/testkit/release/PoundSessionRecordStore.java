package io.ssyncd.testkit.release;

import static java.util.stream.Collectors.toSet;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;

/**
 * Adds and reads the Pound sessions of the testbed's farm. A session is represented as the string
 * {@code LISTENER SERVICE BACKEND KEY_IN_HEX}.
 */
final class PoundSessionRecordStore implements LocalRecordStore {
  private static final int SESSIONS_PER_ROUND = 10;

  @Override
  public String recordKind() {
    return "http";
  }

  @Override
  public Set<String> addTestRecords(TestClusterMember member, int round) {
    Set<String> added = new HashSet<>();
    for (int i = 0; i < SESSIONS_PER_ROUND; i++) {
      String key = "round" + round + "-" + i;
      int service = i % 2;
      String backend =
          member.pound(ReleaseTestbed.FARM).runSimulatorCommand("request " + service + " " + key);
      added.add(formatSession(0, service, Integer.parseInt(backend), key));
    }
    return added;
  }

  @Override
  public Set<String> readRecordsFromPoundOrKernel(TestClusterMember member) {
    return member.pound(ReleaseTestbed.FARM).sessions().stream()
        .map(session -> String.join(" ", List.of(session.split(" ", -1)).subList(0, 4)))
        .collect(toSet());
  }

  @Override
  public String formatRecord(JsonNode item) {
    return formatSession(
        item.path("listener").asInt(),
        item.path("service").asInt(),
        item.path("backend").asInt(),
        item.path("key").asText());
  }

  private static String formatSession(int listener, int service, int backend, String key) {
    String hex = HexFormat.of().formatHex(key.getBytes(StandardCharsets.ISO_8859_1));
    return listener + " " + service + " " + backend + " " + hex;
  }
}
