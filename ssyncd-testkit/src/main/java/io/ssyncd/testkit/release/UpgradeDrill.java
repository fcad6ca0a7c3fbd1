package io.ssyncd.testkit.release;

import static io.ssyncd.testkit.ControlSocketClient.newRequest;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.CommittedSessionKeyCollector;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.SteadyClientTraffic;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Tests a rolling upgrade of three members under client traffic, including a rollback of one
 * member.
 *
 * <p>For each mix of old and new members, one member of each release becomes the leader and changes
 * every kind of replicated state. State also changes while a member is down, so that the member has
 * to catch up from the other release. After each step, all members must hold every acknowledged
 * change. HAProxy's overrides must also survive a reload after each restart of a member.
 */
public final class UpgradeDrill implements AutoCloseable {
  /**
   * The number of new clients per second. The rate is low, because each step of the upgrade test
   * lists all sessions. At a higher rate, a long run on a slow machine would accumulate too many
   * sessions to list.
   */
  private static final int CLIENTS_PER_SECOND = 10;

  private static final int CLIENTS_PER_STEP = 10;

  /** The exit code of a JVM that received SIGTERM. */
  private static final int TERMINATED = 143;

  /** The exit code of {@code ssyncdctl digest} while a member is unreachable. */
  private static final int INCOMPLETE = 75;

  /** How far one host's wall clock is ahead, or null. */
  private static final @Nullable String WRONG_CLOCK_SECONDS = System.getenv("SSYNCD_WRONG_CLOCK");

  private final UnpackedDistribution old;
  private final UnpackedDistribution next;
  private final ReleaseTestbed testbed;
  private final DaemonCluster cluster;
  private final SteadyClientTraffic clients;
  private final CommittedSessionKeyCollector sessions = new CommittedSessionKeyCollector();
  private final List<Workload> workloads = new ArrayList<>();
  private final Optional<FileSetWorkload> fileSet;
  private final Optional<OverrideWorkload> overrides;
  private final Optional<SharedDirectoryWorkload> sharedDirectory;
  private int round;

  private UpgradeDrill(
      ReleaseTestbed testbed,
      Set<OptionalReplicationFeature> features,
      UnpackedDistribution old,
      UnpackedDistribution next) {
    this.old = old;
    this.next = next;
    this.testbed = testbed;
    cluster = testbed.cluster();
    clients = new SteadyClientTraffic(cluster, ReleaseTestbed.FARM, CLIENTS_PER_SECOND);
    sharedDirectory =
        features.contains(OptionalReplicationFeature.SHARED_DIRECTORY)
            ? Optional.of(new SharedDirectoryWorkload(testbed))
            : Optional.empty();
    // This workload comes first, so that its files are replicated while the others wait.
    sharedDirectory.ifPresent(workloads::add);
    overrides =
        features.contains(OptionalReplicationFeature.OVERRIDES)
            ? Optional.of(new OverrideWorkload(testbed))
            : Optional.empty();
    overrides.ifPresent(workloads::add);
    testbed.recordStores().forEach(store -> workloads.add(new RecordWorkload(cluster, store)));
    if (features.contains(OptionalReplicationFeature.DATASET)) {
      workloads.add(new DatasetWorkload(testbed));
    }
    fileSet =
        features.contains(OptionalReplicationFeature.FILE_SET)
            ? Optional.of(new FileSetWorkload(testbed))
            : Optional.empty();
    fileSet.ifPresent(workloads::add);
  }

  /** Upgrades from the distribution in the first directory to the one in the second. */
  public static void main(String[] args) throws IOException, InterruptedException {
    if (args.length != 2) {
      System.err.println("usage: upgrade-drill OLD_DISTRIBUTION NEW_DISTRIBUTION");
      System.exit(64);
    }
    UnpackedDistribution old = UnpackedDistribution.fromDirectory(Path.of(args[0]));
    UnpackedDistribution next = UnpackedDistribution.fromDirectory(Path.of(args[1]));
    // Make the old release the test kit's default distribution, so that the cluster starts with TLS
    // certificates that the old release generated.
    System.setProperty(UnpackedDistribution.PROPERTY, old.home().toString());
    Path directory = Files.createTempDirectory("upgrade");
    try {
      Set<OptionalReplicationFeature> features = findTestableFeatures();
      try (ReleaseTestbed testbed =
              ReleaseTestbed.create(directory, features, UpgradeDrill::adjust);
          UpgradeDrill drill = new UpgradeDrill(testbed, features, old, next)) {
        drill.runRollingUpgradeAndDowngrade(directory.resolve("saved.table"));
      }
    } catch (AssertionError | RuntimeException e) {
      System.err.println("upgrade-drill: FAILED. The members' files are in " + directory);
      throw e;
    }
    ExternalCommand.run(List.of("rm", "-r", directory.toString())).assertSuccess();
    System.exit(0);
  }

  private static void adjust(ClusterSpec spec) {
    if (WRONG_CLOCK_SECONDS != null) {
      spec.enableMovableClocks();
    }
  }

  /** Returns the features that this machine supports, and prints why it lacks each other one. */
  private static Set<OptionalReplicationFeature> findTestableFeatures() {
    Set<OptionalReplicationFeature> features = EnumSet.noneOf(OptionalReplicationFeature.class);
    for (OptionalReplicationFeature feature : OptionalReplicationFeature.values()) {
      Optional<String> obstacle = feature.findMissingPrerequisite();
      obstacle.ifPresentOrElse(
          reason -> System.out.println("upgrade-drill: NOT TESTED: " + feature + ": " + reason),
          () -> features.add(feature));
    }
    return features;
  }

  private void runRollingUpgradeAndDowngrade(Path snapshotFile) {
    cluster.members().forEach(member -> install(member, old));
    if (WRONG_CLOCK_SECONDS != null) {
      cluster.shiftClock(
          cluster.member("lb2"), Duration.ofSeconds(Long.parseLong(WRONG_CLOCK_SECONDS)));
    }
    cluster.startPounds().start();
    TestClusterMember leader = cluster.awaitLeader();
    transferLeadershipAndVerifyReplication(leader);
    leader.runCtl("snapshot", "save", snapshotFile.toString()).assertSuccess();
    // Wait for the next second, so that all further sessions are newer than the snapshot even with
    // Pound's whole-second timestamps. The test later restores this snapshot, which deletes any
    // session that is neither in the snapshot nor newer than it.
    long savedSecond = Instant.now().getEpochSecond();
    cluster.awaitThat("the next second", () -> Instant.now().getEpochSecond() > savedSecond);

    List<TestClusterMember> followers = cluster.followers();
    TestClusterMember first = followers.get(0);
    restartWithRelease(first, next);
    restartWithRelease(leader, next);
    restartWithRelease(first, old);
    restartWithRelease(first, next);
    restartWithRelease(followers.get(1), next);

    restoreBackupsFromOldRelease(snapshotFile);
    sharedDirectory.ifPresent(workload -> workload.restoreDeletedFile(first));
    System.out.println("upgrade-drill: all members run the new release, and nothing was lost");
  }

  private void install(TestClusterMember member, UnpackedDistribution distribution) {
    if (overrides.isPresent()) {
      OverrideWorkload.adaptSettings(member, distribution);
    }
    member.setInstalledDistribution(distribution);
  }

  /**
   * Restarts a member with the given release, makes it the leader and verifies replication. If any
   * member runs a different release, repeats the verification with one such member as the leader.
   */
  private void restartWithRelease(TestClusterMember member, UnpackedDistribution release) {
    clients.start();
    int exit = member.stop();
    if (exit != TERMINATED) {
      throw new AssertionError(
          member.name() + " exited with " + exit + member.describeStatusAndLogTail());
    }
    TestClusterMember leader = cluster.awaitLeader();
    // While the member is stopped, change all replicated state except the file set. The file set is
    // skipped because publishing a new version would wait 10 s for the stopped member.
    runWorkloadsExceptFileSet(leader);
    install(member, release);
    member.start();
    transferLeadershipAndVerifyReplication(member);
    overrides.ifPresent(OverrideWorkload::verifyOverridesSurviveReloads);
    cluster.members().stream()
        .filter(other -> !release.equals(other.installedDistribution()))
        .findFirst()
        .ifPresent(this::transferLeadershipAndVerifyReplication);
  }

  /**
   * Makes the member the leader, changes every kind of replicated state on it, and verifies that
   * all members have the changes.
   */
  private void transferLeadershipAndVerifyReplication(TestClusterMember leader) {
    testbed.transferLeadershipTo(leader);
    sessions.startCollectingCommittedKeys(cluster);
    clients.start();
    runWorkloadsExceptFileSet(leader);
    cluster.awaitThat(
        CLIENTS_PER_STEP + " clients of " + leader.name() + " are acknowledged",
        () ->
            sessions.countKeysWithPrefix(clients.currentSessionKeyPrefix(leader))
                >= CLIENTS_PER_STEP);
    clients.stop();
    // Change the file set only after the clients have stopped. File replication yields the CPU to
    // session traffic, and would be very slow on a busy machine.
    fileSet.ifPresent(workload -> workload.applyChangeAndAwaitCommit(leader, round));
    // Choose the session keys to check before waiting for the members to converge. A session that
    // commits after that wait may not have reached the followers yet, and would wrongly count as
    // lost.
    Set<String> acknowledged = sessions.sessionKeys();
    cluster.awaitReplicatedStateConvergence();
    for (TestClusterMember member : cluster.members()) {
      assertThat(sessions.findKeysMissingOnMember(member, ReleaseTestbed.FARM))
          .as("acknowledged client sessions that %s has lost", member.name())
          .doesNotContainAnyElementsOf(acknowledged);
    }
    verifyReplicatedDataOnAllMembers(
        leader,
        "%s; %s leads; %d client sessions"
            .formatted(describeInstalledReleases(), leader.name(), sessions.sessionKeyCount()));
  }

  private void runWorkloadsExceptFileSet(TestClusterMember leader) {
    round++;
    workloads.stream()
        .filter(workload -> !(workload instanceof FileSetWorkload))
        .forEach(workload -> workload.applyChangeAndAwaitCommit(leader, round));
  }

  /**
   * Restores two backups that the old release wrote: the file from {@code ssyncdctl snapshot save}
   * and the first version of the file set. Then verifies that all test records still exist, because
   * {@code ssyncdctl snapshot restore} must keep the records that were created or refreshed after
   * the file was saved.
   */
  private void restoreBackupsFromOldRelease(Path snapshotFile) {
    if (WRONG_CLOCK_SECONDS == null) {
      cluster
          .awaitLeader()
          .runCtl("snapshot", "restore", snapshotFile.toString(), "--yes")
          .assertSuccess();
    } else {
      // A restore selects records by age, which a mixed cluster gets wrong by the clock's error.
      System.out.println("upgrade-drill: The saved table is not restored with a wrong clock.");
    }
    TestClusterMember leader = cluster.awaitLeader();
    fileSet.ifPresent(workload -> workload.rollBackFileSetToFirstVersion(leader));
    verifyReplicatedDataOnAllMembers(leader, "restored the old release's backups");
  }

  private void verifyReplicatedDataOnAllMembers(
      TestClusterMember leader, String completedStepDescription) {
    cluster.awaitReplicatedStateConvergence();
    workloads.forEach(workload -> workload.verifyAcknowledgedChangesAreOnAllMembers(leader));
    testbed.stickTables().ifPresent(tables -> tables.verifyClientsKeepTheirServers(leader));
    ControlSocketClient.Reply digests =
        cluster.await(
            "all members report their digests",
            () ->
                Optional.of(ControlSocketRequests.send(leader, newRequest("digest")))
                    .filter(reply -> reply.exitCode() != INCOMPLETE));
    assertThat(digests.result().path("result").asText()).as("%s", digests).isEqualTo("equal");
    System.out.printf(
        "upgrade-drill: %s; verified %s%n",
        completedStepDescription, workloads.stream().map(Workload::summary).collect(joining(", ")));
  }

  private String describeInstalledReleases() {
    return cluster.members().stream()
        .map(
            member ->
                member.name() + (old.equals(member.installedDistribution()) ? " old" : " new"))
        .collect(joining(", "));
  }

  @Override
  public void close() {
    sessions.close();
  }
}
