package io.ssyncd.testkit.release;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import org.awaitility.Awaitility;

/**
 * A test workload that changes servers, a map and an ACL as the upgrade page tells operators to.
 * While any member has 1.3.0, the commands go to HAProxy's own socket on each such member, and the
 * cluster sockets must refuse them. Afterwards, they go to every running member's cluster socket.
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

  /** Release 1.3.0 needs these settings, and later releases refuse to start with them. */
  private static final String POLL_SETTINGS =
      "haproxy { server-states = [spare], maps = [\"%s/*\"] }".formatted(DIRECTORY);

  private static final String NO_POLL_SETTINGS = "haproxy {} # No polling";
  private static final String REFUSAL = "ssyncd: The command is refused";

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

  /**
   * Configures a member for the test kit's default distribution, and returns the section that its
   * {@code haproxy.cfg} needs.
   */
  static String setUp(ClusterSpec spec, String member) throws IOException {
    createIfAbsent(MAP, "/kept file\n/changed file\n/deleted file\n");
    createIfAbsent(ACL, "192.0.2.1\n192.0.2.2\n");
    spec.addMemberConfigLine(member, settingsFor(UnpackedDistribution.currentBuild()));
    return BACKEND;
  }

  /** Follows the changelog's upgrade step, or undoes it. Call before the release is installed. */
  static void adaptSettings(TestClusterMember member, UnpackedDistribution release) {
    member.replaceInConfigFile(settingsFor(member.installedDistribution()), settingsFor(release));
  }

  private static String settingsFor(UnpackedDistribution release) {
    return release.hasClusterSocket() ? NO_POLL_SETTINGS : POLL_SETTINGS;
  }

  private static void createIfAbsent(Path file, String text) throws IOException {
    if (Files.notExists(file)) {
      Path temporary = Files.createDirectories(DIRECTORY).resolve(UUID.randomUUID() + ".tmp");
      AtomicFile.replace(file, temporary, text.getBytes(UTF_8), AtomicFile.FsyncMode.NONE);
    }
  }

  @Override
  public void applyChangeAndAwaitCommit(TestClusterMember leader, int round) {
    if (round > 1) {
      testbed.cluster().members().forEach(this::assertFirstOverridesAreInForce);
    }
    List<TestClusterMember> senders = testbed.cluster().runningMembers();
    if (isUpgraded()) {
      senders.forEach(this::awaitClusterSocket);
      if (round > 1) {
        // A member that has just returned may still lack earlier changes.
        senders.forEach(this::awaitApplied);
      }
    } else {
      senders.stream().filter(OverrideWorkload::hasClusterSocket).forEach(this::assertRefuses);
      senders = senders.stream().filter(member -> !hasClusterSocket(member)).toList();
    }
    if (!senders.isEmpty()) {
      changeMapAndAcl(senders.contains(leader) ? leader : senders.get(0), round);
      changeOwnKeysAndServers(senders, round);
    }
    awaitAppliedOnRunningMembers();
  }

  /** Does not wait, because no stop, upgrade or new leader may lift an override even briefly. */
  private void assertFirstOverridesAreInForce(TestClusterMember member) {
    assertThat(readFromHaproxy(testbed, member))
        .as("the HAProxy of %s", member.name())
        .containsEntry("/changed", "override")
        .containsKey(addressOfRound(1))
        .doesNotContainKeys("/deleted", "192.0.2.2");
  }

  private boolean isUpgraded() {
    return testbed.cluster().members().stream().allMatch(OverrideWorkload::hasClusterSocket);
  }

  private static boolean hasClusterSocket(TestClusterMember member) {
    return member.installedDistribution().hasClusterSocket();
  }

  /** The cluster adopts the new protocol level a moment after the last member has returned. */
  private void awaitClusterSocket(TestClusterMember member) {
    Awaitility.await("the cluster socket of " + member.name())
        .atMost(DaemonCluster.TIMEOUT)
        .pollDelay(Duration.ZERO)
        .until(
            // The key does not exist, so HAProxy rejects the command and nothing changes.
            () -> member.sendToClusterSocket("del map " + MAP + " /absent"),
            response -> !response.contains(REFUSAL));
  }

  private void assertRefuses(TestClusterMember member) {
    assertThat(member.sendToClusterSocket("add map " + MAP + " /refused added"))
        .as("the cluster socket of %s in a mixed cluster", member.name())
        .startsWith(REFUSAL);
  }

  private void changeMapAndAcl(TestClusterMember sender, int round) {
    if (round == 1) {
      change(sender, "set map " + MAP + " /changed override");
      change(sender, "del map " + MAP + " /deleted");
      change(sender, "del acl " + ACL + " 192.0.2.2");
      expected.putAll(Map.of("/kept", "file", "/changed", "override", "192.0.2.1", ""));
    }
    // In an upgrade, this ends an override of 1.3.0. The drill's backup is older than that one.
    if (hasClusterSocket(sender) && expected.remove(addressOfRound(2)) != null) {
      change(sender, "del acl " + ACL + " " + addressOfRound(2));
    }
    change(sender, "add acl " + ACL + " " + addressOfRound(round));
    expected.put(addressOfRound(round), "");
  }

  private static String addressOfRound(int round) {
    return "198.51.100." + round;
  }

  /** Every round ends each server's state and drains it. Every other one continues to maint. */
  private void changeOwnKeysAndServers(List<TestClusterMember> senders, int round) {
    int weight = round + 1;
    for (TestClusterMember member : senders) {
      String key = "/" + member.name() + "/" + round;
      change(member, "add map " + MAP + " " + key + " added");
      expected.put(key, "added");
      change(member, "set server spare/" + member.name() + " weight " + weight);
    }
    for (String state : List.of("ready", "drain")) {
      senders.forEach(member -> setState(member, state, weight));
      awaitAppliedOnRunningMembers();
    }
    for (int i = round % 2; i < senders.size(); i += 2) {
      setState(senders.get(i), "maint", weight);
    }
  }

  private void setState(TestClusterMember member, String state, int weight) {
    change(member, "set server spare/" + member.name() + " state " + state);
    expected.put(member.name(), state + " " + weight);
  }

  private void change(TestClusterMember member, String command) {
    String response =
        hasClusterSocket(member)
            ? member.sendToClusterSocket(command)
            : testbed.stickTables().orElseThrow().runCommand(member, command);
    for (TestClusterMember other : testbed.cluster().members()) {
      if (!other.isAlive()) {
        response =
            response.replaceFirst(
                "ssyncd: The change is committed, but " + other.name() + " .*", "");
      }
    }
    assertThat(response).as("%s on %s", command, member.name()).isBlank();
    changes++;
  }

  /**
   * A change reaches another member's HAProxy only after it is committed. A cluster socket responds
   * after that, so it leaves nothing to wait for.
   */
  private void awaitAppliedOnRunningMembers() {
    for (TestClusterMember member : testbed.cluster().runningMembers()) {
      if (isUpgraded()) {
        assertApplied(member);
      } else {
        awaitApplied(member);
      }
    }
  }

  private void awaitApplied(TestClusterMember member) {
    Awaitility.await("the overrides of " + member.name())
        .atMost(DaemonCluster.TIMEOUT)
        .pollDelay(Duration.ZERO)
        .untilAsserted(() -> assertApplied(member));
  }

  /** Reloads every HAProxy, which must have all overrides when its hold ends. */
  void verifyOverridesSurviveReloads() {
    for (TestClusterMember member : testbed.cluster().members()) {
      testbed.stickTables().orElseThrow().reload(member);
      assertApplied(member);
    }
  }

  @Override
  public void verifyAcknowledgedChangesAreOnAllMembers(TestClusterMember leader) {
    testbed.awaitOnAllMembers("the overrides", this::assertApplied);
  }

  private void assertApplied(TestClusterMember member) {
    assertThat(readFromHaproxy(testbed, member))
        .as("the HAProxy of %s", member.name())
        .isEqualTo(expected);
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
