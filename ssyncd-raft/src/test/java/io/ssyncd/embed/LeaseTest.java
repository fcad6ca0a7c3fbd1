package io.ssyncd.embed;

import static io.ssyncd.embed.RecoveryRig.await;
import static io.ssyncd.embed.RecoveryRig.map;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.node.NodeStatus;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("library")
@Timeout(120)
class LeaseTest {
  /** A lease with this time to live can end during a test only through a release. */
  static final Duration LONG = Duration.ofHours(1);

  static final Duration SHORT = Duration.ofSeconds(3);

  static Lease acquire(ClusterMember member, String name, Duration timeToLive) {
    return member.tryAcquire(name, timeToLive).join().orElseThrow();
  }

  static Lease awaitLease(ClusterMember member, String name) {
    return Awaitility.await()
        .atMost(RecoveryRig.TIMEOUT)
        .pollInterval(Duration.ofMillis(10))
        .until(() -> member.tryAcquire(name, LONG).join(), Optional::isPresent)
        .orElseThrow();
  }

  static ClusterMember otherThan(TestCluster cluster, ClusterMember member) {
    return cluster.members().stream().filter(each -> each != member).findFirst().orElseThrow();
  }

  private static boolean writeFenced(ClusterMember member, Lease lease) {
    return member
        .transaction()
        .ifHeld(lease)
        .put(map(member), "token", "" + lease.token())
        .commit()
        .join();
  }

  private static long heldLeases(ClusterMember member) {
    return member.node().status().queues().stream()
        .filter(queue -> queue.name().equals("leases"))
        .mapToLong(NodeStatus.QueueStatus::depth)
        .sum();
  }

  @Test
  @Tag("short")
  void leaseIsExclusiveUntilItIsClosedAndTokensIncreaseAcrossRestarts() {
    try (TestCluster cluster = TestCluster.start()) {
      ClusterMember first = cluster.member("n1");
      ClusterMember second = cluster.member("n2");
      Lease lease = acquire(first, "job", LONG);
      assertThat(first.tryAcquire("job", LONG).join()).isEmpty();
      assertThat(second.tryAcquire("job", LONG).join()).isEmpty();
      assertThat(writeFenced(first, lease)).isTrue();
      CompletableFuture<Void> lost = lease.lost();
      lease.lost().cancel(false);
      assertThatThrownBy(lease.lost().orTimeout(1, TimeUnit.MILLISECONDS)::join)
          .hasCauseInstanceOf(TimeoutException.class);
      assertThat(lost).isNotDone();

      lease.close();
      assertThat(lease.isValid()).isFalse();
      assertThat(lost).isCompleted();
      Lease next = acquire(second, "job", SHORT);
      lease.close();
      assertThat(next.token()).isGreaterThan(lease.token());
      assertThat(writeFenced(first, lease)).isFalse();
      assertThat(writeFenced(second, next)).isTrue();

      first.raft.snapshot().join();
      List<String> names = List.of("n1", "n2", "n3");
      names.forEach(cluster::crash);
      next.lost().join();
      names.forEach(cluster::restart);
      cluster.awaitLeader();
      assertThat(awaitLease(cluster.member("n2"), "job").token()).isGreaterThan(next.token());
    }
  }

  @Test
  void manyLeasesOutlastAnElectionAndTheirTimeToLive() {
    try (TestCluster cluster = TestCluster.start()) {
      ClusterMember leader = cluster.awaitLeader();
      ClusterMember holder = otherThan(cluster, leader);
      Duration timeToLive = Duration.ofSeconds(10);
      List<Lease> leases =
          IntStream.range(0, 10_000)
              .mapToObj(i -> holder.tryAcquire("lease " + i, timeToLive))
              .toList()
              .stream()
              .map(each -> each.join().orElseThrow())
              .toList();
      acquire(leader, "granted last", timeToLive);
      long before = holder.raft.status().appliedIndex();
      cluster.crash(leader.name());
      cluster.awaitLeader();

      await(() -> heldLeases(holder) == leases.size());
      assertThat(leases).allMatch(Lease::isValid);
      assertThat(holder.raft.status().appliedIndex() - before).isLessThan(200);
      ClusterMember other = otherThan(cluster, holder);
      assertThat(other.tryAcquire("lease 0", LONG).join()).isEmpty();
      cluster.restart(leader.name());
      cluster.stop(holder.name());
      assertThat(leases).noneMatch(Lease::isValid);
      cluster.awaitLeader();
      assertThat(heldLeases(other)).isZero();
    }
  }

  @Test
  @Tag("short")
  void isolatedLeaderLearnsOfTheLossBeforeItsSuccessorGetsTheLease() {
    try (TestCluster cluster = TestCluster.start()) {
      ClusterMember holder = cluster.awaitLeader();
      CompletableFuture<Void> unblock = new CompletableFuture<>();
      var unused =
          acquire(holder, "with a blocking continuation", SHORT).lost().thenRun(unblock::join);
      Lease lease = acquire(holder, "job", SHORT);
      Lease longer = acquire(holder, "longer", LONG);
      CompletableFuture<Void> lost = lease.lost();
      cluster.isolate(holder.name());

      ClusterMember successor = cluster.awaitLeader();
      Lease next = awaitLease(successor, "job");
      assertThat(lost).isCompleted();
      assertThat(lease.isValid()).isFalse();
      unblock.complete(null);

      cluster.reconnect(holder.name());
      cluster.awaitLeader();
      assertThat(writeFenced(holder, lease)).isFalse();
      assertThat(writeFenced(holder, longer)).isTrue();
      assertThat(longer.isValid()).isTrue();
      assertThat(writeFenced(successor, next)).isTrue();
    }
  }

  @Test
  void lostUnconfirmedAndCancelledGrantsAreFreedAlthoughTheMemberKeepsRenewing() {
    try (TestCluster cluster =
        TestCluster.start(3, (name, builder) -> builder.requestTimeout(Duration.ofSeconds(3)))) {
      ClusterMember leader = cluster.awaitLeader();
      Lease kept = acquire(leader, "kept", LONG);
      Lease lapsed = acquire(leader, "lapsed", SHORT);
      List<String> followers =
          cluster.members().stream()
              .filter(each -> each != leader)
              .map(ClusterMember::name)
              .toList();
      followers.forEach(cluster::isolate);
      // Only the old leader's log has this grant, so its election commits it after the timeout.
      assertThatThrownBy(leader.tryAcquire("unconfirmed", LONG)::join)
          .hasCauseInstanceOf(OutcomeUnknownException.class);
      assertThatThrownBy(leader.tryAcquire("in a minority", LONG)::join)
          .hasCauseInstanceOf(NotAppliedException.class);
      lapsed.lost().join();
      cluster.reconnect(followers.get(0));
      cluster.awaitLeader();
      cluster.reconnect(followers.get(1));
      CompletableFuture<Optional<Lease>> cancelled = leader.tryAcquire("cancelled", LONG);
      if (!cancelled.cancel(false)) {
        cancelled.join().orElseThrow().close();
      }

      await(() -> writeFenced(leader, kept) && heldLeases(leader) == 1);
      assertThat(kept.isValid()).isTrue();
    }
  }

  @Test
  void closingAMemberSignalsTheLossBeforeItReleasesTheLease() {
    try (TestCluster cluster = TestCluster.start()) {
      ClusterMember holder = cluster.member("n1");
      ClusterMember other = cluster.member("n2");
      AtomicBoolean heldDuringSignal = new AtomicBoolean();
      var unused =
          acquire(holder, "job", LONG)
              .lost()
              .thenRun(() -> heldDuringSignal.set(other.tryAcquire("job", LONG).join().isEmpty()));
      cluster.stop("n1");

      assertThat(heldDuringSignal).isTrue();
      assertThat(other.tryAcquire("job", LONG).join()).isPresent();
      assertThatThrownBy(holder.tryAcquire("job", LONG)::join)
          .hasCauseInstanceOf(NotAppliedException.class)
          .hasMessageContaining("closed");
      assertThatThrownBy(() -> holder.runExclusively("job", LONG, lease -> {}))
          .isInstanceOf(IllegalStateException.class);
      assertThatThrownBy(() -> other.tryAcquire("", LONG)).hasMessageContaining("1 to 255 bytes");
      assertThatThrownBy(() -> other.tryAcquire("job", Duration.ofMillis(499)))
          .hasMessageContaining("500 ms");
    }
  }

  /** All running members go back together, so none can notice. The third member is always down. */
  @Test
  void tokensDoNotRepeatAfterAnUndetectableRollback(@TempDir Path directory) throws Exception {
    String[] names = {"n1", "n2"};
    try (RecoveryRig rig = new RecoveryRig(directory, 3)) {
      rig.start(names);
      rig.awaitLeader(names);
      acquire(rig.member("n1"), "earlier", LONG).close();
      rig.crash(names);
      for (String name : names) {
        String source = rig.directory(name).toString();
        assertThat(new ProcessBuilder("cp", "-a", source, source + ".image").start().waitFor())
            .isZero();
      }
      rig.start(names);
      rig.awaitLeader(names);
      long lost = acquire(rig.member("n1"), "job", LONG).token();
      Optional<String> identity = rig.member("n1").node().clusterIdentity();

      rig.moveAside(names);
      for (String name : names) {
        Files.move(directory.resolve(name + ".image"), rig.directory(name));
      }
      rig.start(names);
      rig.awaitLeader(names);
      assertThat(rig.member("n2").node().clusterIdentity()).isEqualTo(identity);
      assertThat(acquire(rig.member("n2"), "job", LONG).token()).isGreaterThan(lost);
    }
  }

  /** No member runs for the whole time to live, and each one starts from a snapshot. */
  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void deadHoldersLeaseExpiresDuringRollingRestartsButNotEarly(int size) {
    Duration timeToLive = Duration.ofSeconds(15);
    try (TestCluster cluster = TestCluster.start(size, (name, builder) -> {})) {
      long requestedNanos = System.nanoTime();
      acquire(cluster.member("n1"), "job", timeToLive);
      cluster.crash("n1");
      AtomicInteger restarts = new AtomicInteger();
      Awaitility.await()
          .atMost(Duration.ofSeconds(100))
          .pollInterval(Duration.ofSeconds(1))
          .until(
              () -> {
                String name = "n" + (1 + restarts.getAndIncrement() % size);
                if (restarts.get() > 1) {
                  cluster.member(name).raft.snapshot().join();
                }
                cluster.restart(name);
                return heldLeases(cluster.awaitLeader()) == 0;
              });
      assertThat(Duration.ofNanos(System.nanoTime() - requestedNanos)).isGreaterThan(timeToLive);
    }
  }

  @Test
  void survivorKeepsItsLeaseWhenTheMajorityLosesItsLogs(@TempDir Path directory) throws Exception {
    try (RecoveryRig rig = new RecoveryRig(directory, 3)) {
      rig.start("n1", "n2", "n3");
      rig.awaitLeader("n1", "n2", "n3");
      Lease lease = acquire(rig.member("n1"), "job", LONG);
      rig.moveAside("n2", "n3");
      rig.start("n2", "n3");
      rig.awaitLeader("n1", "n2", "n3");

      assertThat(rig.member("n2").tryAcquire("job", LONG).join()).isEmpty();
      assertThat(writeFenced(rig.member("n1"), lease)).isTrue();
      assertThat(acquire(rig.member("n3"), "other", LONG).token())
          .isGreaterThan(lease.token() + 1000);
    }
  }

  @Test
  void eachRestoreOfOneBackupDropsTheLeasesAndIssuesHigherTokens(@TempDir Path directory)
      throws Exception {
    Path backup = directory.resolve("backup");
    try (RecoveryRig rig = new RecoveryRig(directory, 3)) {
      // The third member has never run, which must not keep the others from using leases.
      rig.start("n1", "n2");
      rig.awaitLeader("n1", "n2");
      Lease saved = acquire(rig.member("n1"), "job", LONG);
      acquire(rig.member("n1"), "exclusive", LONG);
      rig.member("n2").backup(backup).join();
      long highest = acquire(rig.member("n1"), "after the backup", LONG).token();

      for (int restore = 0; restore < 2; restore++) {
        rig.moveAside("n1", "n2");
        rig.restore(backup, "n1", "n2");
        ClusterMember member = rig.member("n2");
        CompletableFuture<Long> jobToken = new CompletableFuture<>();
        Subscription job =
            member.runExclusively("exclusive", LONG, lease -> jobToken.complete(lease.token()));
        assertThat(jobToken.join()).isGreaterThan(highest);
        job.close();
        assertThat(writeFenced(member, saved)).isFalse();
        assertThat(acquire(member, "job", LONG).token()).isGreaterThan(highest);
        highest = acquire(member, "after the backup", LONG).token();
      }
    }
  }
}
