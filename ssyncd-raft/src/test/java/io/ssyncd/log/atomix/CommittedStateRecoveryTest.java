package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.util.concurrent.Uninterruptibles;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.RecordingMachine;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.Role;
import io.ssyncd.log.atomix.disk.CommitIndexFile;
import io.ssyncd.log.atomix.disk.CommitIndexFile.Content;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests which entries a member applies when it restarts without a leader. */
@Tag("raft")
class CommittedStateRecoveryTest {
  @TempDir Path directory;
  private LogCluster cluster;

  @BeforeEach
  void createCluster() {
    cluster =
        new LogCluster(
            directory,
            3,
            config -> new AtomixLog(config, AtomixLogTest.SMALL),
            log -> ((AtomixLog) log).abort());
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  private Content read(String member) throws IOException {
    try (CommitIndexFile file = new CommitIndexFile(directory.resolve(member))) {
      return file.read().orElseThrow();
    }
  }

  private void write(String member, Content content) throws IOException {
    try (CommitIndexFile file = new CommitIndexFile(directory.resolve(member))) {
      file.write(content);
    }
  }

  private void assertRestartsWith(String member, ReplicaState state, String... entries)
      throws Exception {
    LogCluster.Node alone = cluster.start(member);
    assertThat(alone.machine().entries()).containsExactly(entries);
    assertThat(alone.log().replicaState()).isEqualTo(state);
    cluster.kill(member);
  }

  private void copyLog(Path from, Path to) throws IOException {
    Files.createDirectories(to);
    try (Stream<Path> files = Files.list(from)) {
      for (Path file : files.toList()) {
        Files.copy(file, to.resolve(file.getFileName()));
      }
    }
  }

  @Test
  void appliesOnlyEntriesThatAreProvenCommitted() throws Exception {
    LogCluster.Node leader = cluster.startAll().leader();
    String name = leader.name();
    leader.propose("first");
    Content early = read(name);
    leader.propose("second");
    cluster.followers().forEach(follower -> cluster.kill(follower.name()));
    long end = read(name).logEnd();
    var unused = leader.proposeAsync("uncommitted");
    await().atMost(LogCluster.TIMEOUT).until(() -> read(name).logEnd() > end || !leader.isLeader());
    cluster.kill(name);
    Content last = read(name);

    assertRestartsWith(name, ReplicaState.RECOVERED, "first", "second");
    assertRestartsWith(name, ReplicaState.RECOVERED, "first", "second");

    // An older release, or a power failure, left the file behind the log.
    write(name, early);
    assertRestartsWith(name, ReplicaState.INCOMPLETE, "first");

    // A later leader replaced the end of this log, but the change never reached the disk.
    long later = last.term() + 1;
    write(name, new Content(last.logEnd(), later, later, last.logEnd(), last.boot()));
    assertRestartsWith(name, ReplicaState.INCOMPLETE);

    // The host has rebooted, and this cluster does not sync its logs.
    write(name, new Content(last.index(), last.term(), last.lastLogTerm(), last.logEnd(), 42));
    assertRestartsWith(name, ReplicaState.INCOMPLETE);

    write(name, last);
    Path file = directory.resolve(name).resolve(CommitIndexFile.FILE);
    byte[] torn = Files.readAllBytes(file);
    torn[Long.BYTES - 2] ^= 1;
    Files.write(file, torn);
    assertRestartsWith(name, ReplicaState.INCOMPLETE);

    cluster.startAll().leader().propose("third");
    cluster.awaitConvergence();
    await()
        .atMost(LogCluster.TIMEOUT)
        .until(() -> cluster.node(name).log().replicaState() == ReplicaState.FOLLOWING);
    List<String> entries = cluster.node(name).machine().entries();
    cluster.names().forEach(cluster::kill);
    assertRestartsWith(name, ReplicaState.RECOVERED, entries.toArray(String[]::new));
  }

  @Test
  void appliesTheRemainingLogIfAPowerFailureLostItsEnd() throws Exception {
    cluster.startAll().leader().propose("kept");
    cluster.awaitConvergence();
    cluster.names().forEach(cluster::kill);
    Content last = read("m1");
    long lost = last.logEnd() + 5;
    write("m1", new Content(lost, last.term(), last.lastLogTerm(), lost, last.boot()));

    assertRestartsWith("m1", ReplicaState.INCOMPLETE, "kept");
  }

  @Test
  void loadsASnapshotThatNoCommittedEntryFollows() throws Exception {
    cluster.startAll().leader().propose("saved");
    cluster.awaitConvergence();
    cluster.node("m1").log().snapshot().join();
    long index = cluster.node("m1").log().figures().snapshotIndex();
    cluster.names().forEach(cluster::kill);
    Content last = read("m1");
    write("m1", new Content(index, last.term(), last.lastLogTerm(), last.logEnd(), last.boot()));

    assertRestartsWith("m1", ReplicaState.RECOVERED, "saved");

    cluster.startAll().leader().propose("next");
    cluster.awaitConvergence();
    assertThat(cluster.node("m1").machine().entries()).containsExactly("saved", "next");
  }

  @Test
  void electsALeaderAfterRecoveriesThatOutlastTheElectionTimer() throws Exception {
    cluster.startAll().leader().propose("slow");
    cluster.awaitConvergence();
    cluster.names().forEach(cluster::kill);

    for (String name : List.of("m1", "m2")) {
      Duration delay = cluster.config(name).electionTimeout().multipliedBy(3);
      cluster.start(
          name,
          new RecordingMachine() {
            @Override
            public synchronized Outcome apply(long index, byte[] entry) {
              // The delay stands for a large state.
              if (size() == 0) {
                Uninterruptibles.sleepUninterruptibly(delay.toMillis(), TimeUnit.MILLISECONDS);
              }
              return super.apply(index, entry);
            }
          });
    }

    assertThat(cluster.leader().propose("next").outcome()).isEqualTo(Outcome.APPLIED);
  }

  @Test
  void haltsAndKeepsCommittedEntriesThatAMajorityHasLost() throws Exception {
    cluster.startAll().leader().propose("kept");
    cluster.awaitConvergence();
    cluster.names().forEach(cluster::kill);
    List<String> majority = List.of("m2", "m3");
    for (String name : majority) {
      copyLog(directory.resolve(name), directory.resolve(name + ".old"));
    }
    cluster.startAll();
    // The majority will reuse this term, so lose more entries than it appends in one term.
    for (int i = 0; i < 50; i++) {
      cluster.leader().propose("lost");
    }
    cluster.awaitConvergence();
    long lostTerm = cluster.leader().log().status().term();
    cluster.names().forEach(cluster::kill);
    for (String name : majority) {
      cluster.wipe(name);
      copyLog(directory.resolve(name + ".old"), directory.resolve(name));
      cluster.start(name);
    }
    while (cluster.leader().log().status().term() <= lostTerm) {
      cluster.leader().log().transfer(cluster.followers().get(0).name()).join();
    }
    cluster.leader().propose("new");

    for (int start = 0; start < 2; start++) {
      LogCluster.Node ahead = cluster.start("m1");
      await().atMost(LogCluster.TIMEOUT).until(() -> ahead.log().status().role() == Role.INACTIVE);
      assertThat(ahead.machine().entries()).hasSize(51).doesNotContain("new");
      cluster.kill("m1");
    }
  }
}
