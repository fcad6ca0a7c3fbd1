package io.ssyncd.system.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Runbook;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.system.standby.BackgroundImport;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.LegacyBackupSimulator;
import io.ssyncd.testkit.LegacyMasterSimulator;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs every command of docs/migration/from-cpp-ssyncd.md on its host. Test doubles replace the C++
 * daemon, systemd and keepalived. An unknown command fails the test.
 */
@Tag("legacy")
@TestMethodOrder(MethodOrderer.MethodName.class)
@ExtendWith(ShowsLogsOnFailure.class)
class MigrationTest {
  private static final int SESSIONS = 500;
  private static final int LEGACY_BACKUP_PORT = 7779;

  @TempDir Path dir;
  private final Runbook runbook = Runbook.read("migration/from-cpp-ssyncd.md");
  private final Map<String, Supplier<Integer>> simulatedCommands = new HashMap<>();
  private DaemonCluster cluster;
  private LegacyMasterSimulator legacyMaster;
  private BackgroundImport continuousImport;
  private LegacyBackupSimulator backup;
  private String legacyMasterAddress;

  @BeforeEach
  void startLegacyPair() {
    List<Host> hosts = Host.createLoopbackHosts(3);
    cluster =
        ClusterSpec.inDirectory(dir)
            .onHosts(hosts)
            .addFarm("shop", "4x300")
            .addMemberConfigLine(
                "lb2",
                "legacy { listen = \"%s:%d\", allow = [\"127.0.0.0/8\"] }"
                    .formatted(hosts.get(1).address(), LEGACY_BACKUP_PORT))
            .build()
            .startPounds();
    legacyMaster = LegacyMasterSimulator.listenOn(hosts.get(0).address());
    long now = System.currentTimeMillis() / 1000;
    for (int i = 0; i < SESSIONS; i++) {
      addLegacySession("client-" + i, now);
    }
    legacyMasterAddress = "10.0.0.1:7777";
    simulatedCommands.put("lb2 systemctl start ssyncd", () -> ensureStarted("lb2"));
    simulatedCommands.put("lb3 systemctl start ssyncd", () -> ensureStarted("lb3"));
    simulatedCommands.put("lb1 systemctl start ssyncd", () -> ensureStarted("lb1"));
    simulatedCommands.put("lb1 systemctl stop keepalived", () -> 0);
    simulatedCommands.put("lb1 systemctl start keepalived", () -> 0);
    simulatedCommands.put("lb1 ssyncdctl count http", () -> 0);
    simulatedCommands.put("lb1 ssyncdctl count recent", () -> 0);
    simulatedCommands.put("lb1 ssyncdctl quit", this::stopLegacyDaemon);
    simulatedCommands.put("lb1 ssyncd -d -B -a 10.0.0.2 -p 7779", this::startLegacyBackup);
    simulatedCommands.put("lb1 ssyncdctl write http", () -> 0);
    simulatedCommands.put("lb1 ssyncdctl write recent", () -> 0);
    simulatedCommands.put("lb1 ssyncd -d -M -p 7777", () -> 0);
    simulatedCommands.put("lb1 ssyncdctl start http shop", () -> 0);
  }

  @AfterEach
  void stopAll() {
    if (continuousImport != null) {
      continuousImport.close();
    }
    if (backup != null) {
      backup.close();
    }
    legacyMaster.close();
    cluster.close();
  }

  private void addLegacySession(String key, long seconds) {
    legacyMaster.putSession(
        "shop", 0, 0, Math.floorMod(key.hashCode(), 4), key, address(key), seconds);
  }

  private static String address(String key) {
    return "10.1.1." + (1 + Math.floorMod(key.hashCode(), 4));
  }

  private int ensureStarted(String member) {
    if (!cluster.member(member).isAlive()) {
      cluster.start(member);
    }
    return 0;
  }

  private void stopImport() {
    assertThat(continuousImport.stopAndReadOutput())
        .contains("http shop: " + legacyMaster.sessionCount());
  }

  private int stopLegacyDaemon() {
    legacyMaster.goOffline();
    if (backup != null) {
      backup.close();
    }
    return 0;
  }

  private int startLegacyBackup() {
    backup = new LegacyBackupSimulator(cluster.member("lb2").host().address(), LEGACY_BACKUP_PORT);
    return 0;
  }

  /** Runs all commands in the named section of the migration guide. */
  private void runStep(String name) {
    assertThat(runbook.steps()).contains(name);
    for (Runbook.Line line : runbook.commands(name)) {
      run(line);
    }
  }

  private void run(Runbook.Line line) {
    TestClusterMember member = cluster.member(line.host());
    String command = line.command();
    Supplier<Integer> simulated = simulatedCommands.get(line.host() + " " + command);
    if (simulated != null) {
      assertThat(simulated.get()).as(command).isZero();
    } else if (command.startsWith("ssyncd --check")) {
      ExternalCommand.run(
              List.of(
                  UnpackedDistribution.currentBuild().ssyncdPath().toString(),
                  "--check",
                  "--config",
                  member.configFile().toString()))
          .assertSuccess();
    } else if (command.endsWith("--follow")) {
      assertThat(command).isEqualTo("ssyncdctl import " + legacyMasterAddress + " --follow");
      continuousImport = BackgroundImport.start(member, legacyMaster.hostAndPort());
      cluster.awaitSessionCount("shop", legacyMaster.sessionCount());
    } else if (command.startsWith("ssyncdctl ")) {
      String[] words = command.substring("ssyncdctl ".length()).split(" ", -1);
      cluster.awaitThat(line + " succeeds", () -> isAcceptableExit(member.runCtl(words), words[0]));
    } else {
      throw new AssertionError("the runbook has a command that nobody tries: " + line);
    }
  }

  /**
   * Accepts exit code 0, and also exit code 1 (degraded) from {@code status}, because lb1 joins the
   * cluster only at the end of the migration.
   */
  private static boolean isAcceptableExit(
      ExternalCommand.ExitCodeAndOutput result, String subcommand) {
    return result.exitCode() == 0 || subcommand.equals("status") && result.exitCode() == 1;
  }

  @Test
  void migratesLegacyPairToThreeMembersWithoutLosingSessions() {
    runStep("1. Start the new cluster beside the legacy pair");
    cluster.awaitThat("lb2 leads", () -> cluster.awaitLeader().name().equals("lb2"));
    runStep("2. Import from the legacy master");
    runStep("3. Compare");
    assertThat(cluster.member("lb2").runCtl("count", "http").assertSuccess().stdout())
        .isEqualTo("farm:  shop\n" + legacyMaster.sessionCount() + "\n\n");
    runStep("4. Write the sessions to Pound and the kernel");
    long now = System.currentTimeMillis() / 1000;
    for (int i = 0; i < 20; i++) {
      addLegacySession("late-" + i, now);
    }
    cluster.awaitSessionCount("shop", SESSIONS + 20);
    runStep("5. Move the VIP");
    assertThat(cluster.member("lb2").pound("shop").sessions()).hasSize(SESSIONS + 20);
    stopImport();
    runStep("6. Turn lb1 into a member");
    cluster.awaitSessionCount("shop", SESSIONS + 20);
    assertThat(cluster.runningMembers()).hasSize(3);
  }

  @Test
  void rollbackCopiesAllSessionsToTheLegacyDaemon() {
    runStep("1. Start the new cluster beside the legacy pair");
    cluster.awaitThat("lb2 leads", () -> cluster.awaitLeader().name().equals("lb2"));
    runStep("2. Import from the legacy master");
    runStep("4. Write the sessions to Pound and the kernel");
    runStep("5. Move the VIP");
    cluster.member("lb2").pound("shop").simulateClientRequests("since-", 30);
    cluster.awaitSessionCount("shop", SESSIONS + 30);
    stopImport();
    List<Runbook.Line> back = runbook.commands("7. Roll back");
    back.subList(0, 2).forEach(this::run);
    cluster.awaitThat(
        "the old daemon has all of it", () -> backup.sessions().size() == SESSIONS + 30);
    back.subList(2, back.size()).forEach(this::run);
  }
}
