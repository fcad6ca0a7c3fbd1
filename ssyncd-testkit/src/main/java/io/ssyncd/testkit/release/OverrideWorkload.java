package io.ssyncd.testkit.release;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import org.awaitility.Awaitility;

/**
 * A test workload that changes servers, a map and an ACL through the admin socket of every running
 * member's HAProxy. The followers' changes reach the leader as proposals.
 */
public final class OverrideWorkload implements Workload {
  /**
   * Holds the map and the ACL. An override contains its file's absolute path, which must therefore
   * be the same on all members and in all runs. The files never change, so concurrent runs share
   * them.
   */
  private static final Path DIRECTORY = Path.of("/run/ssyncd-release-testbed");

  private static final Path MAP = DIRECTORY.resolve("routes.map");
  private static final Path ACL = DIRECTORY.resolve("blocked.acl");

  /** Each member changes the server that has its name. No client uses this backend. */
  private static final String BACKEND =
      """
      backend spare
          http-request deny if { src -f %s }
          http-request set-header route %%[path,map(%s)]
          server lb1 10.1.0.11:8080
          server lb2 10.1.0.12:8080
          server lb3 10.1.0.13:8080
      """
          .formatted(ACL, MAP);

  // The columns and administrative states of "show servers state".
  private static final int NAME = 3;
  private static final int ADMIN_STATE = 6;
  private static final int WEIGHT = 7;
  private static final Map<String, String> STATES =
      Map.of("0", "ready", "1", "maint", "8", "drain");

  private final ReleaseTestbed testbed;

  /** The expected result of {@link #readFromHaproxy}. */
  private final Map<String, String> expected = new TreeMap<>();

  private int changes;

  OverrideWorkload(ReleaseTestbed testbed) {
    this.testbed = testbed;
  }

  /** Enables overrides on a member, and returns the section that its {@code haproxy.cfg} needs. */
  static String setUp(ClusterSpec spec, String member) throws IOException {
    createIfAbsent(MAP, "/kept file\n/changed file\n/deleted file\n");
    createIfAbsent(ACL, "192.0.2.1\n192.0.2.2\n");
    spec.addMemberConfigLine(
        member, "haproxy { server-states = [spare], maps = [\"%s/*\"] }".formatted(DIRECTORY));
    return BACKEND;
  }

  private static void createIfAbsent(Path file, String text) throws IOException {
    if (Files.notExists(file)) {
      Path temporary = Files.createDirectories(DIRECTORY).resolve(UUID.randomUUID() + ".tmp");
      AtomicFile.replace(file, temporary, text.getBytes(UTF_8), AtomicFile.FsyncMode.NONE);
    }
  }

  @Override
  public void applyChangeAndAwaitCommit(TestClusterMember leader, int round) {
    if (round == 1) {
      change(leader, "set map " + MAP + " /changed override");
      change(leader, "del map " + MAP + " /deleted");
      change(leader, "del acl " + ACL + " 192.0.2.2");
      expected.putAll(Map.of("/kept", "file", "/changed", "override", "192.0.2.1", ""));
    }
    String address = "198.51.100." + round;
    change(leader, "add acl " + ACL + " " + address);
    expected.put(address, "");
    Map<String, String> servers = new TreeMap<>();
    for (TestClusterMember member : testbed.cluster().runningMembers()) {
      String key = "/" + member.name() + "/" + round;
      change(member, "add map " + MAP + " " + key + " added");
      expected.put(key, "added");
      String state = (round + servers.size()) % 2 == 0 ? "maint" : "drain";
      change(member, "set server spare/" + member.name() + " state " + state);
      change(member, "set server spare/" + member.name() + " weight " + (round + 1));
      servers.put(member.name(), state + " " + (round + 1));
    }
    expected.putAll(servers);
    // A change reaches another member's HAProxy only after it is committed.
    for (TestClusterMember member : testbed.cluster().runningMembers()) {
      Awaitility.await("the overrides of " + member.name())
          .atMost(DaemonCluster.TIMEOUT)
          .pollDelay(Duration.ZERO)
          .untilAsserted(() -> assertApplied(member));
    }
  }

  private void change(TestClusterMember member, String command) {
    assertThat(testbed.stickTables().orElseThrow().runCommand(member, command))
        .as(command)
        .isBlank();
    changes++;
  }

  @Override
  public void verifyAcknowledgedChangesAreOnAllMembers(TestClusterMember leader) {
    testbed.awaitOnAllMembers("the overrides", this::assertApplied);
  }

  private void assertApplied(TestClusterMember member) {
    assertThat(readFromHaproxy(testbed, member)).isEqualTo(expected);
  }

  /**
   * Returns each server's state and weight, each map key's value, and each ACL pattern with an
   * empty value.
   */
  public static Map<String, String> readFromHaproxy(
      ReleaseTestbed testbed, TestClusterMember member) {
    String command = "show servers state spare; show map " + MAP + "; show acl " + ACL;
    Map<String, String> values = new TreeMap<>();
    for (String line :
        testbed.stickTables().orElseThrow().runCommand(member, command).lines().toList()) {
      String[] fields = line.split(" ", -1);
      if (line.startsWith("0x")) {
        values.merge(
            fields[1],
            fields.length > 2 ? fields[2] : "",
            (first, duplicate) -> first + "," + duplicate);
      } else if (line.contains(" spare ")) {
        values.put(
            fields[NAME],
            STATES.getOrDefault(fields[ADMIN_STATE], fields[ADMIN_STATE]) + " " + fields[WEIGHT]);
      }
    }
    return values;
  }

  @Override
  public String summary() {
    return changes + " run-time changes";
  }
}
