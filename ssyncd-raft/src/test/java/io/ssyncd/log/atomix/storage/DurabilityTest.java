package io.ssyncd.log.atomix.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Durability;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogWarning;
import io.ssyncd.log.Role;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.atomix.AtomixLogTest;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.base.RaftLogEventCounters;
import io.ssyncd.log.atomix.guard.CommitIndexNotifier;
import io.ssyncd.log.atomix.net.NetworkFaultInjector;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that an entry is acknowledged only after it is synced to disk, and that many entries share
 * one sync.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("raft")
@Tag("short")
public class DurabilityTest {
  @TempDir Path directory;

  /** A simulated disk whose syncs the test can block or fail. */
  private static final class HeldDisk implements LogSyncer.FsyncTarget {
    final Semaphore permits = new Semaphore(1_000_000);
    final AtomicInteger syncs = new AtomicInteger();
    volatile boolean broken;

    @Override
    public void sync() throws IOException {
      permits.acquireUninterruptibly();
      if (broken) {
        throw new IOException("no space left");
      }
      syncs.incrementAndGet();
    }

    void hold() {
      permits.drainPermits();
    }

    void release() {
      permits.release(1_000_000);
    }
  }

  private final Map<String, HeldDisk> disks = new ConcurrentHashMap<>();

  private LogCluster cluster(int members) throws IOException {
    return new LogCluster(directory, members, this::create, log -> ((AtomixLog) log).abort());
  }

  private AtomixLog create(LogConfig config) {
    HeldDisk disk = disks.computeIfAbsent(config.member(), name -> new HeldDisk());
    return new AtomixLog(config, AtomixLogTest.SMALL, NetworkFaultInjector.ALLOW_ALL, disk);
  }

  @Test
  void leaderWithHangingDiskAcknowledgesNothing() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node leader = cluster.leader();
      leader.propose("one");
      HeldDisk disk = disks.get(leader.name());
      Node follower = cluster.followers().get(0);
      // If both followers could sync, they could rightly commit the entry under a new leader.
      cluster.awaitConvergence();
      cluster.stop(cluster.followers().get(1).name());
      disk.hold();
      CompletableFuture<?> held = leader.proposeAsync("two");
      assertThatThrownBy(() -> held.get(500, TimeUnit.MILLISECONDS))
          .isInstanceOf(java.util.concurrent.TimeoutException.class);
      assertThat(follower.machine().entries()).containsExactly("one");
      disk.release();
      held.get(10, TimeUnit.SECONDS);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void followerInfersNoCommitBeforeBothFlushes(boolean leaderIsSlow) throws Exception {
    try (LogCluster cluster = cluster(2).startAll()) {
      Node leader = cluster.leader();
      Node follower = cluster.followers().get(0);
      leader.log().setAnnounceEveryCommit(true);
      leader.propose("one");
      cluster.awaitConvergence();
      // A new leader allows no inference at first.
      await()
          .during(CommitIndexNotifier.INFERENCE_PAUSE)
          .until(() -> leader.equals(cluster.leader()));
      HeldDisk disk = disks.get((leaderIsSlow ? leader : follower).name());

      disk.hold();
      CompletableFuture<?> held = leader.proposeAsync("two");
      try {
        await()
            .during(Duration.ofMillis(300))
            .until(() -> !held.isDone() && follower.machine().size() == 1);
      } finally {
        disk.release();
      }

      await().atMost(LogCluster.TIMEOUT).until(() -> follower.machine().size() == 2);
    }
  }

  @Test
  void leaderWithHangingDiskIsReplaced() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node leader = cluster.leader();
      Node follower = cluster.followers().get(0);
      HeldDisk disk = disks.get(leader.name());
      disk.hold();
      try {
        await().atMost(LogCluster.TIMEOUT).until(() -> !cluster.leader().equals(leader));
        follower.propose("one");
        assertThat(leader.log().warnings()).extracting(LogWarning::code).contains("disk-slow");
      } finally {
        disk.release();
      }
    }
  }

  @Test
  void followersWithHangingDisksDoNotCountTowardsQuorum() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node leader = cluster.leader();
      leader.propose("one");
      List<HeldDisk> held =
          cluster.followers().stream().map(node -> disks.get(node.name())).toList();
      held.forEach(HeldDisk::hold);
      CompletableFuture<?> proposal = leader.proposeAsync("two");
      assertThatThrownBy(() -> proposal.get(400, TimeUnit.MILLISECONDS))
          .isInstanceOf(java.util.concurrent.TimeoutException.class);
      held.get(0).release();
      proposal.get(10, TimeUnit.SECONDS);
      held.get(1).release();
    }
  }

  @Test
  void entryIsAcknowledgedOnlyAfterMajoritySyncedToDisk() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node leader = cluster.leader();
      for (int i = 0; i < 20; i++) {
        Map<String, Integer> before = new HashMap<>();
        disks.forEach((name, disk) -> before.put(name, disk.syncs.get()));
        leader.propose("entry " + i);
        long synced =
            disks.entrySet().stream()
                .filter(disk -> disk.getValue().syncs.get() > before.get(disk.getKey()))
                .count();
        assertThat(synced).isGreaterThanOrEqualTo(2);
      }
    }
  }

  @Test
  void singleMemberSyncsBeforeAcknowledging() throws Exception {
    try (LogCluster cluster = cluster(1).startAll()) {
      Node alone = cluster.leader();
      alone.propose("one");
      disks.get("m1").hold();
      CompletableFuture<?> held = alone.proposeAsync("two");
      assertThatThrownBy(() -> held.get(300, TimeUnit.MILLISECONDS))
          .isInstanceOf(java.util.concurrent.TimeoutException.class);
      assertThat(alone.machine().entries()).containsExactly("one");
      disks.get("m1").release();
      held.get(10, TimeUnit.SECONDS);
    }
  }

  @Test
  void leaderThatBecomesTheSoleVoterAppliesNothingBeforeItsSync() throws Exception {
    try (LogCluster cluster = cluster(2).startAll()) {
      Node leader = cluster.leader();
      HeldDisk disk = disks.get(leader.name());
      CompletableFuture<Void> removal =
          leader.log().removeMember(cluster.followers().get(0).name(), true);
      // Each round stops the change at a later point, and the last ones follow its end.
      for (int roundsAfter = 0; roundsAfter < 3; roundsAfter += removal.isDone() ? 1 : 0) {
        int applied = leader.machine().size();
        disk.hold();
        CompletableFuture<?> held = leader.proposeAsync("entry " + applied);
        try {
          await()
              .during(Duration.ofMillis(100))
              .until(() -> !held.isDone() && leader.machine().size() == applied);
        } finally {
          disk.release();
        }
        held.get(10, TimeUnit.SECONDS);
      }
      removal.get();
      assertThat(leader.log().members()).hasSize(1);
    }
  }

  @Test
  void idleClusterNoticesHangingDisks() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node leader = cluster.leader();
      Node follower = cluster.followers().get(0);
      AtomicLong index = new AtomicLong();
      await()
          .atMost(LogCluster.TIMEOUT)
          .during(Duration.ofSeconds(1))
          .until(
              follower.log()::status,
              status ->
                  index.getAndSet(status.commitIndex()) == status.commitIndex() && status.quorum());

      for (Node node : List.of(follower, leader)) {
        disks.get(node.name()).hold();
        try {
          await()
              .atMost(LogCluster.TIMEOUT)
              .during(Duration.ofSeconds(2))
              .until(() -> !node.log().status().quorum());
        } finally {
          disks.get(node.name()).release();
        }
        await().atMost(LogCluster.TIMEOUT).until(() -> node.log().status().quorum());
      }
    }
  }

  @Test
  void aDiskThatFailsHaltsTheMember() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node broken = cluster.followers().get(0);
      disks.get(broken.name()).broken = true;
      cluster.leader().propose("one");
      await().atMost(LogCluster.TIMEOUT).until(() -> broken.listener().haltReason() != null);
      assertThat(broken.listener().haltReason()).contains("cannot sync").contains("no space left");
      await().atMost(LogCluster.TIMEOUT).until(() -> broken.log().status().role() == Role.INACTIVE);
      cluster.leader().propose("two");
    }
  }

  @Test
  void syncsLogToDiskOnlyIfDurabilityIsFsync() throws Exception {
    for (Durability durability : Durability.values()) {
      List<AtomixLog> logs = new ArrayList<>();
      try (LogCluster cluster =
          new LogCluster(
                  directory.resolve(durability.name()),
                  3,
                  config -> {
                    AtomixLog log =
                        new AtomixLog(withDurability(config, durability), AtomixLogTest.SMALL);
                    logs.add(log);
                    return log;
                  },
                  log -> ((AtomixLog) log).abort())
              .startAll()) {
        for (int i = 0; i < 10; i++) {
          cluster.leader().propose("entry " + i);
        }
        for (AtomixLog log : logs) {
          long syncs = log.counters().get("log_syncs");
          if (durability == Durability.OS) {
            assertThat(syncs).isZero();
          }
        }
        AtomixLog leader = (AtomixLog) cluster.leader().log();
        if (durability == Durability.FSYNC) {
          assertThat(leader.counters().get("log_syncs")).isGreaterThanOrEqualTo(10);
        }
      }
    }
  }

  private static LogConfig withDurability(LogConfig config, Durability durability) {
    return new LogConfig(
            config.member(),
            config.directory(),
            config.cluster(),
            config.members(),
            config.electionTimeout(),
            config.heartbeat(),
            durability)
        .withPlainText();
  }

  @Test
  void oneFsyncCoversAllWritesMadeDuringPreviousFsync() throws Exception {
    HeldDisk disk = new HeldDisk();
    ExecutorService thread = Executors.newSingleThreadExecutor();
    try {
      LogSyncer syncer =
          new LogSyncer(disk, thread, new FatalErrorHandler(why -> {}), new RaftLogEventCounters());
      // The first call syncs any data that a previous process left unsynced.
      syncer.whenSynced().get(5, TimeUnit.SECONDS);
      assertThat(disk.syncs).hasValue(1);
      assertThat(syncer.whenSynced()).isDone();
      disk.hold();
      syncer.markLogUnsynced();
      CompletableFuture<Void> first = syncer.whenSynced();
      await().until(() -> disk.permits.getQueueLength() == 1);
      // Nothing was written since the running sync started, so no second sync is needed.
      assertThat(syncer.whenSynced()).isSameAs(first);
      syncer.markLogUnsynced();
      CompletableFuture<Void> second = syncer.whenSynced();
      assertThat(second).isNotSameAs(first);
      syncer.markLogUnsynced();
      assertThat(syncer.whenSynced()).isSameAs(second);
      assertThat(first).isNotDone();
      disk.release();
      second.get(5, TimeUnit.SECONDS);
      assertThat(first).isDone();
      assertThat(disk.syncs).hasValue(3);
    } finally {
      thread.shutdownNow();
    }
  }

  /**
   * Regression test: after a failed sync, a second request with no new writes reported the entries
   * as durable.
   */
  @Test
  void allLaterDiskSyncsFailOnceOneHasFailed() {
    HeldDisk disk = new HeldDisk();
    LogSyncer syncer =
        new LogSyncer(
            disk, Runnable::run, new FatalErrorHandler(why -> {}), new RaftLogEventCounters());
    disk.broken = true;
    assertThat(syncer.whenSynced()).isCompletedExceptionally();
    disk.broken = false;
    assertThat(syncer.whenSynced()).isCompletedExceptionally();
    assertThat(disk.syncs).hasValue(0);
  }

  private SegmentFileSyncer recordingDisk(List<String> done) {
    return new SegmentFileSyncer(
        directory,
        "ssyncd",
        new SegmentFileSyncer.FsyncOperations() {
          @Override
          public void syncFile(Path file) {
            done.add(String.valueOf(file.getFileName()));
          }

          @Override
          public void syncDirectory(Path where) {
            done.add("names");
          }
        });
  }

  /**
   * A log truncation can modify, delete or recreate any segment, so all segments and the directory
   * must be synced.
   */
  @Test
  void syncsAllSegmentsAndDirectoryAfterLogTruncation() throws Exception {
    List<String> done = new ArrayList<>();
    SegmentFileSyncer disk = recordingDisk(done);
    Files.writeString(directory.resolve("ssyncd-1.log"), "one");
    Files.writeString(directory.resolve("ssyncd-2.log"), "two");
    disk.sync();
    assertThat(done).containsExactly("ssyncd-1.log", "ssyncd-2.log", "names");
    done.clear();
    disk.sync();
    assertThat(done).containsExactly("ssyncd-2.log");
    done.clear();
    disk.beforeTruncation();
    disk.sync();
    assertThat(done).containsExactly("ssyncd-1.log", "ssyncd-2.log", "names");
  }

  @Test
  void syncCoversLogSegmentsCreatedSincePreviousSync() throws Exception {
    List<String> done = new ArrayList<>();
    SegmentFileSyncer disk = recordingDisk(done);
    assertThatIOException().isThrownBy(disk::sync);
    Files.writeString(directory.resolve("ssyncd-1.log"), "one");
    Files.writeString(directory.resolve("ssyncd-10.log"), "ten");
    Files.writeString(directory.resolve("ssyncd-2.snapshot"), "no log");
    disk.sync();
    assertThat(done).containsExactly("ssyncd-1.log", "ssyncd-10.log", "names");
    done.clear();
    Files.writeString(directory.resolve("ssyncd-11.log"), "eleven");
    disk.sync();
    assertThat(done).containsExactly("ssyncd-10.log", "ssyncd-11.log", "names");
    done.clear();
    Files.delete(directory.resolve("ssyncd-10.log"));
    Files.delete(directory.resolve("ssyncd-11.log"));
    assertThatIOException().isThrownBy(disk::sync).withMessageContaining("ssyncd-11.log");
    disk.beforeTruncation();
    disk.sync();
    assertThat(done).containsExactly("ssyncd-1.log", "names");
    new SegmentFileSyncer(directory, "ssyncd").sync();
  }
}
