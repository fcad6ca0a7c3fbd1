package io.ssyncd.log.atomix.catchup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Level;
import io.ssyncd.log.CapturedLog;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.RecordingMachine;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.atomix.AtomixLogTest;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.atomix.net.NetworkFaultInjector;
import io.ssyncd.log.atomix.storage.CrashSafeSnapshotStore;
import io.ssyncd.log.atomix.storage.SegmentedRaftLog;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Stops one of three members, and checks what the leader sends when it returns. */
@Tag("raft")
class FollowerCatchUpTest {
  private static final int ENTRIES_PER_SEGMENT = 16;
  private static final String ENTRY =
      "x".repeat(AtomixTuning.MIN_SEGMENT_BYTES / ENTRIES_PER_SEGMENT);

  @TempDir Path directory;

  private LogCluster cluster;
  private Node leader;
  private volatile String absent = "";
  private volatile boolean cutOffDuringTransfer;
  private volatile Predicate<String> isCutOff = member -> false;

  @BeforeEach
  void stopOneFollower() throws Exception {
    NetworkFaultInjector network =
        (from, to) ->
            !isCutOff.test(to) && !(cutOffDuringTransfer && to.equals(absent) && isReceiving());
    cluster =
        new LogCluster(
                directory,
                3,
                config -> new AtomixLog(config, AtomixLogTest.SMALL, network, null),
                log -> ((AtomixLog) log).abort())
            .withLongElectionTimeout()
            .startAll();
    leader = cluster.leader();
    leader.propose("first");
    cluster.awaitConvergence();
    absent = cluster.followers().get(0).name();
    cluster.stop(absent);
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  private boolean isReceiving() {
    return Arrays.stream(directory.resolve(absent).toFile().list())
        .anyMatch(name -> name.contains(".snapshot") && !name.endsWith(".snapshot"));
  }

  private void writeSegments(int count) throws Exception {
    for (int i = 0; i < count * ENTRIES_PER_SEGMENT; i++) {
      leader.propose(ENTRY);
    }
  }

  private void writeAndCompact(int segments) throws Exception {
    writeSegments(segments);
    leader.log().snapshot().get(LogCluster.TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }

  private Path leadersSnapshot() {
    return directory.resolve(
        leader.name() + "/ssyncd-" + leader.log().figures().snapshotIndex() + ".snapshot");
  }

  private void assertCatchesUp(long sent, long aborted, long damaged) throws Exception {
    cluster.awaitConvergence();
    assertThat(cluster.all()).hasSize(3).allMatch(node -> node.listener().haltReason() == null);
    await()
        .untilAsserted(
            () ->
                assertThat(leader.log().counters())
                    .containsEntry("log_snapshots_sent", sent)
                    .containsEntry("log_snapshots_aborted", aborted)
                    .containsEntry("log_damaged_files", damaged));
    // The member must also count towards a quorum again.
    cluster.stop(leader.name());
    cluster.leader().propose("last");
    cluster.start(leader.name());
    cluster.awaitConvergence();
  }

  @Test
  void sendsEntriesWhileTheLogHasThem() throws Exception {
    writeSegments(2);
    await().until(() -> Files.exists(leadersSnapshot()));
    Node returned = cluster.start(absent);
    assertCatchesUp(0, 0, 0);
    assertThat(returned.machine().restoreCount()).isZero();
  }

  @Test
  void transferSurvivesLostChunksAndANewerSnapshot() throws Exception {
    writeAndCompact(3);
    Path sent = leadersSnapshot();
    cutOffDuringTransfer = true;
    cluster.start(absent);
    await().atMost(LogCluster.TIMEOUT).until(this::isReceiving);
    writeSegments(6);
    await().until(() -> !Files.exists(sent));
    cutOffDuringTransfer = false;
    assertCatchesUp(1, 0, 0);
  }

  @Test
  void requestedCompactionEndsAStalledTransfer() throws Exception {
    writeAndCompact(3);
    cutOffDuringTransfer = true;
    cluster.start(absent);
    await().atMost(LogCluster.TIMEOUT).until(this::isReceiving);
    writeAndCompact(2);
    await().until(() -> leader.log().counters().get("log_snapshots_aborted") == 1);
    cutOffDuringTransfer = false;
    assertCatchesUp(1, 1, 0);
  }

  @Test
  void leaderReplacesItsDamagedSnapshotInsteadOfSendingIt() throws Exception {
    writeAndCompact(2);
    Path file = leadersSnapshot();
    damage(file);
    try (CapturedLog log = CapturedLog.startCapturing(CrashSafeSnapshotStore.class)) {
      cluster.start(absent);
      assertCatchesUp(1, 1, 1);
      assertThat(log.messagesAt(Level.ERROR))
          .anyMatch(message -> message.contains(file.toString()));
    }
  }

  @Test
  void onlyEligibleSuccessorLeadsDespiteItsDamagedSnapshot() throws Exception {
    writeSegments(2);
    cluster.awaitConvergence();
    String former = leader.name();
    leader = cluster.followers().get(0);
    writeAndCompact(0);
    damage(leadersSnapshot());
    cluster.kill(former);
    cluster.start(absent);
    cluster.awaitConvergence();
    cluster.leader().propose("last");
  }

  @Test
  void followerThatLoadsSlowlyNeedsNoSecondSnapshot() throws Exception {
    writeAndCompact(2);
    Path sent = leadersSnapshot();
    Semaphore load = new Semaphore(0);
    cluster.start(
        absent,
        new RecordingMachine() {
          @Override
          @SuppressWarnings(
              "UnsynchronizedOverridesSynchronized") // The wait must not hold the lock.
          public void readSnapshot(InputStream from) throws IOException {
            load.acquireUninterruptibly();
            super.readSnapshot(from);
          }
        });
    try {
      await().atMost(LogCluster.TIMEOUT).until(load::hasQueuedThreads);
      writeSegments(6);
      await().until(() -> !Files.exists(sent));
    } finally {
      load.release();
    }
    assertCatchesUp(1, 0, 0);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void leaderReplacesItsDamagedSegmentWithASnapshot(int segment) throws Exception {
    writeSegments(2);
    Path file = directory.resolve(leader.name() + "/ssyncd-" + segment + ".log");
    damage(file);
    try (CapturedLog log = CapturedLog.startCapturing(SegmentedRaftLog.class)) {
      cluster.start(absent);
      await().atMost(LogCluster.TIMEOUT).until(() -> !Files.exists(file));
      assertCatchesUp(1, 0, 1);
      assertThat(log.messagesAt(Level.ERROR))
          .anyMatch(message -> message.contains(file.toString()));
    }
  }

  @Test
  void rolledBackMemberRegainsNoVoteHalfwayThroughItsCatchUp() throws Exception {
    String name = cluster.followers().get(0).name();
    Path files = directory.resolve(name);
    Path image = directory.resolve("image");
    cluster.stop(name);
    assertThat(new ProcessBuilder("cp", "-a", files.toString(), image.toString()).start().waitFor())
        .isZero();
    cluster.start(name);
    writeSegments(2);
    cluster.stop(name);
    cluster.wipe(name);
    Files.move(image, files);

    RecordingMachine machine = new RecordingMachine();
    isCutOff = member -> member.equals(name) && machine.size() > 1;
    cluster.start(name, machine);
    await().atMost(LogCluster.TIMEOUT).until(() -> machine.size() > 1);
    cluster.kill(leader.name());
    isCutOff = member -> false;
    cluster.start(absent);
    await()
        .atMost(LogCluster.TIMEOUT)
        .during(Duration.ofSeconds(6))
        .until(
            () ->
                machine.size() == leader.machine().size()
                    || cluster.all().stream().noneMatch(Node::isLeader));

    cluster.start(leader.name());
    await().atMost(LogCluster.TIMEOUT).until(() -> machine.size() == leader.machine().size());
  }

  private static void damage(Path file) throws IOException {
    try (RandomAccessFile bytes = new RandomAccessFile(file.toFile(), "rw")) {
      bytes.seek(30_000);
      bytes.write('y');
    }
  }
}
