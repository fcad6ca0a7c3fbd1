package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.net.NetworkFaultInjector;
import io.ssyncd.log.atomix.storage.LogSyncer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Tests a cluster in which one member's disk takes 300 ms per sync, as a worn disk does. */
@Execution(ExecutionMode.CONCURRENT)
public class SlowDiskTest {
  private static final int ENTRIES = 40;

  @TempDir Path directory;
  private final Map<String, SlowDisk> disks = new ConcurrentHashMap<>();

  private static final class SlowDisk implements LogSyncer.FsyncTarget {
    final AtomicInteger syncs = new AtomicInteger();
    volatile boolean slow;

    @Override
    public void sync() {
      if (slow) {
        LockSupport.parkNanos(Duration.ofMillis(300).toNanos());
      }
      syncs.incrementAndGet();
    }
  }

  private LogCluster cluster() throws Exception {
    return new LogCluster(directory, 3, this::create, log -> ((AtomixLog) log).abort()).startAll();
  }

  private AtomixLog create(LogConfig config) {
    SlowDisk disk = disks.computeIfAbsent(config.member(), name -> new SlowDisk());
    return new AtomixLog(config, AtomixLogTest.SMALL, NetworkFaultInjector.ALLOW_ALL, disk);
  }

  /**
   * Counts syncs instead of measuring time: the quorum must commit all entries while the slow disk
   * completes far fewer syncs than there are entries.
   */
  @Test
  @Tag("raft")
  void slowFollowerDiskDoesNotDelayCommits() throws Exception {
    try (LogCluster cluster = cluster()) {
      Node leader = cluster.leader();
      leader.propose("before");
      SlowDisk disk = disks.get(cluster.followers().get(0).name());
      disk.slow = true;
      int before = disk.syncs.get();
      List<String> proposed = propose(leader);
      assertThat(disk.syncs.get() - before).isLessThan(ENTRIES / 2);

      cluster.awaitConvergence();
      assertThat(cluster.leader()).isSameAs(leader);
      assertThat(leader.machine().entries()).containsSubsequence(proposed);
    }
  }

  @Tag("raft")
  @Test
  void leaderWithSlowDiskLosesNoEntries() throws Exception {
    try (LogCluster cluster = cluster()) {
      Node leader = cluster.leader();
      leader.propose("before");
      disks.get(leader.name()).slow = true;
      List<String> proposed = propose(leader);
      cluster.awaitConvergence();

      cluster.kill(leader.name());
      Node successor = cluster.leader();
      await()
          .atMost(LogCluster.TIMEOUT)
          .untilAsserted(
              () -> assertThat(successor.machine().entries()).containsSubsequence(proposed));
      cluster.start(leader.name());
      cluster.awaitConvergence();
    }
  }

  private static List<String> propose(Node leader) throws Exception {
    List<String> proposed = new ArrayList<>();
    for (int i = 0; i < ENTRIES; i++) {
      leader.propose("entry " + i);
      proposed.add("entry " + i);
    }
    return proposed;
  }
}
