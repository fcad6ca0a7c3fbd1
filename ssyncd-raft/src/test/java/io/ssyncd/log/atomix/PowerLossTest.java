package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Durability;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.storage.LogFiles;
import io.ssyncd.log.atomix.storage.LogSyncer;
import io.ssyncd.log.atomix.storage.SegmentFileSyncer;
import io.ssyncd.session.RandomRecords;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that no acknowledged entry is lost when all members lose power at once. The members restart
 * from copies of their files that were taken at each sync.
 */
public class PowerLossTest {
  private static final int ROUNDS = 4;
  private static final int MOST_ENTRIES = 120;
  private static final Duration LONG = Duration.ofSeconds(60);

  @TempDir Path directory;

  private final FaultyNetwork network = new FaultyNetwork();
  private final Map<String, ShadowDisk> disks = new ConcurrentHashMap<>();

  /** A simulated disk that copies the log segments on each sync, until the power is cut. */
  private static final class ShadowDisk implements LogSyncer.FsyncTarget {
    private final Path live;
    private final Path shadow;
    private final SegmentFileSyncer disk;
    private boolean powerLost;

    ShadowDisk(Path live, Path shadow) throws IOException {
      this.live = live;
      this.shadow = shadow;
      this.disk = new SegmentFileSyncer(live, LogFiles.PREFIX);
      Files.createDirectories(shadow);
    }

    @Override
    public synchronized void sync() throws IOException {
      if (powerLost) {
        throw new IOException("no power");
      }
      disk.sync();
      try (DirectoryStream<Path> files = Files.newDirectoryStream(live, "*.log")) {
        copy(files);
      }
    }

    /**
     * Makes further syncs fail, and copies the files other than log segments, because those are
     * synced when written.
     */
    synchronized void cutPower() throws IOException {
      powerLost = true;
      try (DirectoryStream<Path> files =
          Files.newDirectoryStream(live, file -> !file.toString().endsWith(".log"))) {
        copy(files);
      }
    }

    private void copy(Iterable<Path> files) throws IOException {
      for (Path file : files) {
        Files.copy(file, shadow.resolve(file.getFileName()), StandardCopyOption.REPLACE_EXISTING);
      }
    }

    /** Replaces the data directory with the copy that contains only synced data. */
    void restore() throws IOException {
      Files.move(live, live.resolveSibling(live.getFileName() + "-lost-" + System.nanoTime()));
      Files.move(shadow, live);
    }
  }

  private AtomixLog create(LogConfig config, boolean synced) {
    try {
      Path shadow = shadowOf(config.directory());
      ShadowDisk disk = new ShadowDisk(config.directory(), shadow);
      disks.put(config.member(), disk);
      return new AtomixLog(withFsync(config), AtomixLogTest.SMALL, network, synced ? disk : null);
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }

  private static LogConfig withFsync(LogConfig config) {
    return new LogConfig(
            config.member(),
            config.directory(),
            config.cluster(),
            config.members(),
            config.electionTimeout(),
            config.heartbeat(),
            Durability.FSYNC)
        .withPlainText();
  }

  private static Path shadowOf(Path live) {
    return live.resolveSibling(live.getFileName() + "-shadow");
  }

  /**
   * Proposes the first entry after a restart, retrying because leadership can change on a busy
   * machine.
   */
  private static void proposeWithRetries(LogCluster cluster, String entry) {
    await().atMost(LONG).ignoreExceptions().until(() -> cluster.leader().propose(entry) != null);
  }

  /**
   * Proposes entries, cuts the power of all members partway through, and returns the acknowledged
   * entries.
   */
  private List<String> proposeAndCutPower(LogCluster cluster, int round, int count)
      throws Exception {
    List<String> acknowledged = new CopyOnWriteArrayList<>();
    AtomicInteger answered = new AtomicInteger();
    Node leader = cluster.leader();
    for (int i = 0; i < count; i++) {
      String entry = "round " + round + " entry " + i;
      var unused =
          leader
              .proposeAsync(entry)
              .thenAccept(done -> acknowledged.add(entry))
              .whenComplete((done, error) -> answered.incrementAndGet());
    }
    // On a busy machine some proposals fail, so also stop waiting when all proposals have
    // completed.
    await().atMost(LONG).until(() -> acknowledged.size() >= count / 2 || answered.get() == count);
    for (String name : cluster.names()) {
      network.isolate(name, cluster.names());
    }
    List<String> known = List.copyOf(acknowledged);
    for (ShadowDisk disk : disks.values()) {
      disk.cutPower();
    }
    return known;
  }

  private LogCluster cluster(boolean synced) {
    return new LogCluster(
        directory, 3, config -> create(config, synced), log -> ((AtomixLog) log).abort());
  }

  private void restore(LogCluster cluster) throws IOException {
    cluster.names().forEach(cluster::kill);
    for (ShadowDisk disk : disks.values()) {
      disk.restore();
    }
    network.heal();
  }

  @Tag("raft")
  @Test
  void acknowledgedEntriesSurvivePowerLossOfAllMembers() throws Exception {
    long seed = RandomRecords.seedOfThisRun();
    Random random = new Random(seed);
    List<String> acknowledged = new CopyOnWriteArrayList<>();
    try (LogCluster cluster = cluster(true)) {
      for (int round = 0; round < ROUNDS; round++) {
        cluster.startAll();
        proposeWithRetries(cluster, "begin of round " + round);
        cluster.awaitConvergence();
        for (Node node : cluster.all()) {
          assertThat(node.machine().entries())
              .as("seed %d, %s in round %d", seed, node.name(), round)
              .containsAll(acknowledged);
        }
        acknowledged.addAll(proposeAndCutPower(cluster, round, 1 + random.nextInt(MOST_ENTRIES)));
        restore(cluster);
      }
    }
  }

  /** Verifies the test harness itself: the simulated power loss must discard unsynced entries. */
  @Test
  @Tag("raft")
  void powerLossDropsEntriesThatWereNotSynced() throws Exception {
    try (LogCluster cluster = cluster(false).startAll()) {
      List<String> acknowledged = proposeAndCutPower(cluster, 0, 10);
      assertThat(acknowledged).isNotEmpty();
      restore(cluster);
      cluster.startAll();
      proposeWithRetries(cluster, "begin");
      cluster.awaitConvergence();
      assertThat(cluster.leader().machine().entries()).doesNotContainAnyElementsOf(acknowledged);
    }
  }
}
