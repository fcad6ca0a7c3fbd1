package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Durability;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.RecordingListener;
import io.ssyncd.log.RecordingMachine;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a snapshot replaces no log entries until it is complete. A copy of the data directory
 * simulates {@code kill -9} at the moment of copying, because written pages survive the process.
 */
@Tag("raft")
class InterruptedSnapshotTest {
  private static final int ENTRIES = 40;

  @TempDir Path directory;
  private LogConfig baseConfig;

  @BeforeEach
  void createBaseConfig() throws IOException {
    baseConfig = new LogCluster(directory, 1, unused -> null, unused -> {}).config("m1");
  }

  private LogConfig configFor(Path where) {
    return new LogConfig(
            baseConfig.member(),
            where,
            baseConfig.cluster(),
            baseConfig.members(),
            baseConfig.electionTimeout(),
            baseConfig.heartbeat(),
            Durability.FSYNC)
        .withPlainText();
  }

  /**
   * A state machine that pauses before writing a snapshot and again halfway through, until the test
   * releases it.
   */
  private static final class PausingStateMachine extends RecordingMachine {
    final CountDownLatch atStart = new CountDownLatch(1);
    final CountDownLatch pastStart = new CountDownLatch(1);
    final CountDownLatch half = new CountDownLatch(1);
    final CountDownLatch pastHalf = new CountDownLatch(1);
    volatile boolean fails;

    @Override
    public synchronized void writeSnapshot(OutputStream to) throws IOException {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      super.writeSnapshot(bytes);
      signalAndWait(atStart, pastStart);
      to.write(bytes.toByteArray(), 0, bytes.size() / 2);
      to.flush();
      signalAndWait(half, pastHalf);
      if (fails) {
        throw new IOException("No space left on device");
      }
      to.write(bytes.toByteArray(), bytes.size() / 2, bytes.size() - bytes.size() / 2);
    }

    /**
     * Writes directly to the snapshot file without copying the state, which is safe because no
     * entries are applied meanwhile.
     */
    @Override
    public Snapshot takeSnapshot() {
      return this::writeSnapshot;
    }

    private static void signalAndWait(CountDownLatch reached, CountDownLatch go) {
      reached.countDown();
      try {
        if (!go.await(20, TimeUnit.SECONDS)) {
          throw new IllegalStateException("never let go");
        }
      } catch (InterruptedException e) {
        throw new IllegalStateException(e);
      }
    }
  }

  private Path copy(Path from, String name) throws IOException {
    Path copy = Files.createDirectory(directory.resolve(name));
    try (DirectoryStream<Path> files = Files.newDirectoryStream(from)) {
      for (Path file : files) {
        Files.copy(file, copy.resolve(file.getFileName()));
      }
    }
    return copy;
  }

  /**
   * Cuts each snapshot file down to its header, as if the process had crashed before writing any
   * state.
   */
  private static Path truncateSnapshotsToHeader(Path where) throws IOException {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(where, "*.snapshot*")) {
      for (Path file : files) {
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
          channel.truncate(64);
        }
      }
    }
    return where;
  }

  /** Waits for the Raft port to become free, because a halted member releases it asynchronously. */
  private void awaitPortReleased() {
    LogConfig.MemberAddress self = baseConfig.self();
    await()
        .atMost(LogCluster.TIMEOUT)
        .ignoreException(java.net.BindException.class)
        .until(
            () -> {
              new ServerSocket(self.port(), 1, InetAddress.getByName(self.host())).close();
              return true;
            });
  }

  private void assertRecoversAllEntries(Path where, int entries) throws Exception {
    RecordingMachine machine = new RecordingMachine();
    RecordingListener listener = new RecordingListener();
    AtomixLog log = new AtomixLog(configFor(where), AtomixLogTest.SMALL);
    try {
      log.start(machine, listener);
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(() -> machine.size() == entries || listener.haltReason() != null);
      assertThat(listener.haltReason()).as("%s", where).isNull();
      // The recovered member can commit entries and take a complete snapshot.
      log.propose(new byte[] {'x'}).get(20, TimeUnit.SECONDS);
      log.snapshot().get(20, TimeUnit.SECONDS);
    } finally {
      log.abort();
    }
  }

  private static void proposeLargeEntries(AtomixLog log) throws Exception {
    byte[] large = new byte[100_000];
    java.util.Arrays.fill(large, (byte) 'x');
    for (int i = 0; i < ENTRIES; i++) {
      log.propose(large).get(20, TimeUnit.SECONDS);
    }
  }

  @Test
  void appliesEntriesWhileSnapshotIsWritten() throws Exception {
    CountDownLatch writing = new CountDownLatch(1);
    CountDownLatch go = new CountDownLatch(1);
    RecordingMachine machine =
        new RecordingMachine() {
          @Override
          public Snapshot takeSnapshot() throws IOException {
            Snapshot now = super.takeSnapshot();
            return to -> {
              PausingStateMachine.signalAndWait(writing, go);
              now.writeTo(to);
            };
          }
        };
    Path where = directory.resolve("meanwhile");
    AtomixLog log = new AtomixLog(configFor(where), AtomixLogTest.SMALL);
    try {
      log.start(machine, new RecordingListener());
      log.propose(new byte[] {'a'}).get(20, TimeUnit.SECONDS);
      Future<Void> taken = log.snapshot();
      assertThat(writing.await(20, TimeUnit.SECONDS)).isTrue();
      log.propose(new byte[] {'b'}).get(20, TimeUnit.SECONDS);
      assertThat(taken.isDone()).isFalse();
      go.countDown();
      taken.get(20, TimeUnit.SECONDS);
    } finally {
      go.countDown();
      log.abort();
    }
    assertRecoversAllEntries(where, 2);
  }

  /**
   * A damaged snapshot must not be kept forever, because it may contain records that have since
   * been purged.
   */
  @Test
  void newSnapshotRemovesDamagedSnapshotFile() throws Exception {
    Path where = directory.resolve("aside");
    AtomixLog log = new AtomixLog(configFor(where), AtomixLogTest.SMALL);
    try {
      log.start(new RecordingMachine(), new RecordingListener());
      Path damaged = Files.write(where.resolve("ssyncd-1.snapshot.damaged"), new byte[] {'a'});
      log.propose(new byte[] {'b'}).get(20, TimeUnit.SECONDS);
      log.snapshot().get(20, TimeUnit.SECONDS);
      assertThat(damaged).doesNotExist();
    } finally {
      log.abort();
    }
  }

  @Test
  void crashAtAnyStageOfSnapshotLosesNoEntries() throws Exception {
    Path where = directory.resolve("taking");
    PausingStateMachine machine = new PausingStateMachine();
    AtomixLog log =
        new AtomixLog(configFor(where), AtomixLogTest.SMALL_WITHOUT_AUTOMATIC_SNAPSHOTS);
    List<Path> copies = new java.util.ArrayList<>();
    try {
      log.start(machine, new RecordingListener());
      proposeLargeEntries(log);
      Future<Void> taken = log.snapshot();
      assertThat(machine.atStart.await(20, TimeUnit.SECONDS)).isTrue();
      copies.add(copy(where, "begun"));
      copies.add(truncateSnapshotsToHeader(copy(where, "made")));
      machine.pastStart.countDown();
      assertThat(machine.half.await(20, TimeUnit.SECONDS)).isTrue();
      copies.add(copy(where, "half"));
      machine.pastHalf.countDown();
      taken.get(20, TimeUnit.SECONDS);
      copies.add(copy(where, "taken"));
    } finally {
      log.abort();
    }
    assertThat(copies)
        .allSatisfy(
            copy -> assertThat(copy.toFile().list()).anyMatch(name -> name.contains(".snapshot")));
    for (Path copy : copies) {
      assertRecoversAllEntries(copy, ENTRIES);
    }
  }

  @Test
  void fullDiskDuringSnapshotFailsOnlyTheSnapshot() throws Exception {
    Path where = directory.resolve("full");
    PausingStateMachine machine = new PausingStateMachine();
    machine.fails = true;
    RecordingListener listener = new RecordingListener();
    AtomixLog log =
        new AtomixLog(configFor(where), AtomixLogTest.SMALL_WITHOUT_AUTOMATIC_SNAPSHOTS);
    try {
      log.start(machine, listener);
      proposeLargeEntries(log);
      Future<Void> taken = log.snapshot();
      machine.pastStart.countDown();
      machine.pastHalf.countDown();
      assertThat(taken)
          .failsWithin(LogCluster.TIMEOUT)
          .withThrowableThat()
          .withMessageContaining("is full");
      assertThat(listener.haltReason()).isNull();
      assertThat(where.toFile().list()).noneMatch(name -> name.contains(".snapshot"));
    } finally {
      log.abort();
    }
    awaitPortReleased();
    assertRecoversAllEntries(where, ENTRIES);
  }

  @Test
  void followerKilledDuringSnapshotInstallCatchesUp() throws Exception {
    FaultyNetwork network = new FaultyNetwork();
    try (LogCluster cluster =
        new LogCluster(
                directory.resolve("cluster"),
                3,
                config -> new AtomixLog(config, AtomixLogTest.SMALL, network, null),
                log -> ((AtomixLog) log).abort())
            .startAll()) {
      String away = cluster.followers().get(0).name();
      cluster.kill(away);
      String large = "x".repeat(100_000);
      for (int i = 0; i < 3 * ENTRIES; i++) {
        cluster.leader().propose(large);
      }
      for (String name : cluster.names()) {
        if (!name.equals(away)) {
          cluster.node(name).log().snapshot().get(30, TimeUnit.SECONDS);
        }
      }
      cluster.start(away);
      Path own = cluster.config(away).directory();
      await()
          .atMost(LogCluster.TIMEOUT)
          .pollInterval(java.time.Duration.ofMillis(1))
          .until(() -> holdsASnapshot(own));
      network.isolate(away, cluster.names());
      cluster.kill(away);
      network.heal();
      cluster.start(away);
      cluster.leader().propose("after");
      cluster.awaitConvergence();
      assertThat(cluster.node(away).machine().size()).isEqualTo(3 * ENTRIES + 1);
    }
  }

  private static boolean holdsASnapshot(Path where) {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(where, "*.snapshot*")) {
      return files.iterator().hasNext();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
