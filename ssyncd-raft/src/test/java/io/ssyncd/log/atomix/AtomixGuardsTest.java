package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.JoinRequest;
import io.atomix.protocols.raft.protocol.JoinResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.Audience;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.RecordingListener;
import io.ssyncd.log.RecordingMachine;
import io.ssyncd.log.Role;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.atomix.codec.WireFormat;
import io.ssyncd.log.atomix.guard.RaftStallWatchdog;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.net.TransportIdentity;
import io.ssyncd.log.atomix.storage.LogFiles;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Tests the workarounds for known Atomix defects. Each test fails if its workaround is removed. */
@Execution(ExecutionMode.CONCURRENT)
@Tag("raft")
class AtomixGuardsTest {
  @TempDir Path directory;

  private final FaultyNetwork network = new FaultyNetwork();

  private LogCluster cluster(int members) throws IOException {
    return new LogCluster(
        directory,
        members,
        config -> new AtomixLog(config, AtomixLogTest.SMALL, network, null),
        log -> ((AtomixLog) log).abort());
  }

  /**
   * Atomix's own network client needs 5 s timeouts to detect that the member it contacts is
   * unresponsive.
   */
  @Test
  void resendsProposalToNewLeaderWhenOldLeaderIsUnresponsive() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node old = cluster.leader();
      Node survivor = cluster.followers().get(0);
      survivor.propose("before");
      network.isolate(old.name(), cluster.names());
      // Within one proposal timeout, the entry is sent to the isolated leader and then resent to
      // the new leader.
      assertThat(survivor.propose("after").outcome()).isEqualTo(Outcome.APPLIED);
      // The new leader may acknowledge the entry before this follower has applied it.
      await()
          .atMost(LogCluster.TIMEOUT)
          .untilAsserted(
              () -> assertThat(survivor.machine().entries()).containsExactly("before", "after"));
    }
  }

  private static final class FailingStateMachine extends RecordingMachine {
    volatile boolean breaksOnWrite;
    volatile boolean breaksOnRead;
    volatile String breaksOn = "nothing";

    @Override
    public synchronized Outcome apply(long index, byte[] entry) {
      if (new String(entry, java.nio.charset.StandardCharsets.UTF_8).equals(breaksOn)) {
        throw new IllegalStateException("a bug");
      }
      return super.apply(index, entry);
    }

    @Override
    public synchronized void writeSnapshot(OutputStream to) throws IOException {
      if (breaksOnWrite) {
        to.write(1);
        throw new IllegalStateException("a bug");
      }
      super.writeSnapshot(to);
    }

    @Override
    public synchronized void readSnapshot(InputStream from) throws IOException {
      if (breaksOnRead) {
        throw new IOException("a bug");
      }
      super.readSnapshot(from);
    }
  }

  /**
   * Plain Atomix keeps a partly written snapshot, compacts the log up to it, and sends it to other
   * members.
   */
  @Test
  void snapshotWriteFailureHaltsMemberWithoutDataLoss() throws Exception {
    try (LogCluster cluster = cluster(3)) {
      FailingStateMachine machine = new FailingStateMachine();
      Node broken = cluster.start("m1", machine);
      cluster.start("m2");
      cluster.start("m3");
      for (int i = 0; i < 30; i++) {
        cluster.leader().propose("entry " + i);
      }
      cluster.awaitConvergence();
      machine.breaksOnWrite = true;
      var unused = broken.log().snapshot();
      await().atMost(LogCluster.TIMEOUT).until(() -> broken.listener().haltReason() != null);
      assertThat(broken.listener().haltReason()).contains("snapshot").contains("a bug");
      await().atMost(LogCluster.TIMEOUT).until(() -> broken.log().status().role() == Role.INACTIVE);
      cluster.kill("m1");
      cluster.leader().propose("entry 30");
      cluster.start("m1");
      cluster.awaitConvergence();
      assertThat(cluster.node("m1").machine().size()).isEqualTo(31);
      assertThat(cluster.node("m2").machine().size()).isEqualTo(31);
    }
  }

  /** Plain Atomix only logs a failure to read a snapshot, and continues with incomplete state. */
  @Test
  void unreadableSnapshotHaltsMember() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      cluster.leader().propose("one");
      cluster.awaitConvergence();
      cluster.node("m1").log().snapshot().get(20, TimeUnit.SECONDS);
      cluster.kill("m1");
      FailingStateMachine machine = new FailingStateMachine();
      machine.breaksOnRead = true;
      Node broken = cluster.start("m1", machine);
      await().atMost(LogCluster.TIMEOUT).until(() -> broken.listener().haltReason() != null);
      assertThat(broken.listener().haltReason())
          .contains("cannot read the snapshot")
          .contains("a bug");
      assertThat(machine.size()).isZero();
      cluster.kill("m1");
      cluster.leader().propose("two");
    }
  }

  /**
   * When the state machine throws, plain Atomix returns an error to the proposer and counts the
   * entry as applied.
   */
  @Test
  void applyFailureHaltsMember() throws Exception {
    try (LogCluster cluster = cluster(3)) {
      FailingStateMachine machine = new FailingStateMachine();
      machine.breaksOn = "poison";
      Node broken = cluster.start("m1", machine);
      cluster.start("m2");
      cluster.start("m3");
      cluster.leader();
      cluster.node("m2").log().transfer("m2").get(10, TimeUnit.SECONDS);
      cluster.node("m2").propose("one");
      cluster.node("m2").propose("poison");
      cluster.node("m2").propose("two");
      await().atMost(LogCluster.TIMEOUT).until(() -> broken.listener().haltReason() != null);
      assertThat(broken.listener().haltReason()).contains("cannot apply");
      assertThat(machine.entries()).containsExactly("one");
      assertThat(cluster.node("m2").machine().entries()).containsExactly("one", "poison", "two");
    }
  }

  @Test
  void replicatesLargestAllowedEntryAndRejectsLargerOne() throws Exception {
    assertThat(LogFiles.MAX_ENTRY_BYTES).isLessThanOrEqualTo(160 * 1024);
    try (LogCluster cluster = cluster(3).startAll()) {
      AtomixLog log = (AtomixLog) cluster.followers().get(0).log();
      byte[] largest = new byte[log.maxEntryBytes()];
      new Random(1).nextBytes(largest);
      for (int i = 0; i < 20; i++) {
        log.propose(largest).get(10, TimeUnit.SECONDS);
      }
      assertThatIllegalArgumentException()
          .isThrownBy(() -> log.propose(new byte[largest.length + 1]));
      assertThat(log.counters()).containsEntry("log_too_large", 1L);
      cluster.awaitConvergence();
    }
  }

  @Test
  void survivesGarbageOnRaftPort() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      LogConfig.MemberAddress target = cluster.config("m1").self();
      InetAddress from = InetAddress.getByName(cluster.config("m2").self().host());
      List<Socket> open = new ArrayList<>();
      Random random = new Random(14);
      for (int i = 0; i < 50; i++) {
        Socket socket = new Socket(InetAddress.getByName(target.host()), target.port(), from, 0);
        byte[] garbage = new byte[random.nextInt(5000)];
        random.nextBytes(garbage);
        if (i % 3 == 0 && garbage.length > 4) {
          // Makes the length prefix claim about two gigabytes.
          garbage[0] = 0x7f;
        }
        try {
          socket.getOutputStream().write(garbage);
        } catch (IOException e) {
          assertThat(e).hasMessageContaining("reset");
        }
        open.add(socket);
      }
      cluster.node("m1").propose("during");
      for (Socket socket : open) {
        socket.close();
      }
      cluster.leader().propose("after");
      cluster.awaitConvergence();
    }
  }

  /**
   * With Atomix's own start method, a member with a different cluster name never finishes starting.
   */
  @Test
  void memberWithWrongClusterNameDoesNotDisruptCluster() throws Exception {
    try (LogCluster cluster = cluster(3)) {
      cluster.start("m1");
      cluster.start("m2");
      cluster.leader().propose("one");
      AtomixLog foreignMember =
          new AtomixLog(cluster.config("m3", "elsewhere"), AtomixLogTest.SMALL, network, null);
      RecordingMachine machine = new RecordingMachine();
      foreignMember.start(machine, new RecordingListener());
      try {
        for (int i = 0; i < 20; i++) {
          cluster.leader().propose("entry " + i);
        }
        LogStatus status = foreignMember.status();
        assertThat(status.quorum()).isFalse();
        assertThat(status.role()).isEqualTo(Role.CANDIDATE);
        assertThat(machine.size()).isZero();
      } finally {
        foreignMember.abort();
      }
      // With the correct cluster name, m3 is accepted.
      cluster.start("m3");
      cluster.awaitConvergence();
    }
  }

  @Test
  void startFailsAndReportsAddressIfPortIsInUse() throws Exception {
    try (LogCluster cluster = cluster(3)) {
      LogConfig.MemberAddress address = cluster.config("m1").self();
      try (ServerSocket taken =
          new ServerSocket(address.port(), 1, InetAddress.getByName(address.host()))) {
        assertThat(taken.isBound()).isTrue();
        assertThatExceptionOfType(LogRefusedException.class)
            .isThrownBy(() -> cluster.start("m1"))
            .withMessageContaining(address.text())
            .withMessageContaining("m1");
      }
    }
  }

  @Test
  void startFailsAndReportsPathIfDataDirectoryIsAFile() throws Exception {
    try (LogCluster cluster = cluster(1)) {
      Files.writeString(directory.resolve("m1"), "not a directory");
      assertThatExceptionOfType(LogRefusedException.class)
          .isThrownBy(() -> cluster.start("m1"))
          .withMessageContaining(directory.resolve("m1").toString());
    }
  }

  @Test
  void refusesToStartWithDataDirectoryOfAnotherMember() throws Exception {
    try (LogCluster cluster = cluster(2)) {
      cluster.start("m1");
      cluster.kill("m1");
      Files.move(directory.resolve("m1"), directory.resolve("m2"));
      assertThatExceptionOfType(LogRefusedException.class)
          .isThrownBy(() -> cluster.start("m2"))
          .withMessageContaining(directory.resolve("m2").toString());
    }
  }

  @Test
  void opensNewRaftClientSessionIfOldOneExpiredDuringPartition() throws Exception {
    AtomixTuning shortTimeouts =
        new AtomixTuning(
            AtomixTuning.MIN_SEGMENT_BYTES,
            4L * AtomixTuning.MIN_SEGMENT_BYTES,
            Duration.ofSeconds(3),
            Duration.ofSeconds(1),
            Duration.ofSeconds(20),
            Duration.ofMillis(100),
            3L * AtomixTuning.MIN_SEGMENT_BYTES);
    try (LogCluster cluster =
        new LogCluster(
                directory,
                3,
                config -> new AtomixLog(config, shortTimeouts, network, null),
                log -> ((AtomixLog) log).abort())
            .startAll()) {
      Node cut = cluster.followers().get(0);
      cut.propose("before");
      network.isolate(cut.name(), cluster.names());
      assertThatThrownBy(() -> cut.propose("lost"))
          .hasCauseInstanceOf(LogUnavailableException.class);
      // The other members keep committing, and the advancing log timestamps expire the isolated
      // member's client session.
      cluster.leader().propose("meanwhile");
      network.heal();
      await().atMost(LogCluster.TIMEOUT).until(() -> cut.log().status().quorum());
      assertThat(cut.propose("after").outcome()).isEqualTo(Outcome.APPLIED);
      cluster.awaitConvergence();
      assertThat(cut.machine().entries()).containsExactly("before", "meanwhile", "after");
    }
  }

  @Test
  void isolatedLeaderReportsNoQuorumAndConvergesAfterHealing() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node old = cluster.leader();
      old.propose("before");
      network.isolate(old.name(), cluster.names());
      var uncertainProposal = old.proposeAsync("of the old leader");
      await().atMost(Duration.ofSeconds(5)).until(() -> !old.log().status().quorum());
      Node next =
          await()
              .atMost(LogCluster.TIMEOUT)
              .until(
                  () ->
                      cluster.all().stream()
                          .filter(node -> !node.equals(old) && node.isLeader())
                          .findFirst()
                          .orElse(null),
                  found -> found != null);
      next.propose("of the new one");
      network.heal();
      await().atMost(LogCluster.TIMEOUT).until(() -> old.log().status().quorum());
      assertThat(next.log().status().leader()).isEqualTo(old.log().status().leader());
      cluster.leader().propose("after");
      await().atMost(LogCluster.TIMEOUT).until(uncertainProposal::isDone);
      cluster.awaitConvergence();
      // The isolated leader's proposal may or may not be committed. If the proposal succeeded, its
      // entry must be in the log.
      List<String> entries = next.machine().entries();
      assertThat(entries).contains("before", "of the new one", "after");
      if (!uncertainProposal.isCompletedExceptionally()) {
        assertThat(entries).contains("of the old leader");
      }
    }
  }

  /**
   * Without {@link RaftStallWatchdog}, members that all have unapplied entries would wait for a
   * leader forever.
   */
  @Test
  void electsLeaderEvenIfAllMembersHaveUnappliedEntries() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      for (int i = 0; i < 20; i++) {
        cluster.leader().propose("entry " + i);
      }
      cluster.awaitConvergence();
      cluster.names().forEach(cluster::kill);
      Transport fakeLeader = transport(cluster.config("m1"), "m1");
      fakeLeader.setRouter(FakeMembers.routerOf(cluster.config("m1")));
      fakeLeader.start();
      try {
        cluster.start("m2");
        cluster.start("m3");
        for (String member : List.of("m2", "m3")) {
          await()
              .atMost(LogCluster.TIMEOUT)
              .ignoreExceptions()
              .until(
                  () ->
                      sendAppendFromFakeLeader(fakeLeader, member).status()
                          == RaftResponse.Status.OK);
        }
      } finally {
        fakeLeader.stop(Duration.ofSeconds(1));
      }
      assertThat(cluster.leader().propose("after").outcome()).isEqualTo(Outcome.APPLIED);
      cluster.awaitConvergence();
      assertThat(cluster.leader().machine().size()).isEqualTo(21);
    }
  }

  /**
   * Sends a heartbeat from a fake leader with a high term, announcing that index 20 is committed.
   */
  private static AppendResponse sendAppendFromFakeLeader(Transport fakeLeader, String member)
      throws Exception {
    AppendRequest request =
        AppendRequest.builder()
            .withTerm(1000)
            .withLeader(MemberId.from("m1"))
            .withPrevLogIndex(0)
            .withPrevLogTerm(0)
            .withEntries(Collections.emptyList())
            .withCommitIndex(20)
            .build();
    byte[] response =
        fakeLeader
            .sendRequest(
                member,
                "ssyncd-append",
                WireFormat.serializer().encode(request),
                Duration.ofSeconds(1))
            .get(2, TimeUnit.SECONDS);
    return WireFormat.serializer().decode(response);
  }

  @Test
  void rejectsJoinRequestForUnknownMember() throws Exception {
    try (LogCluster cluster = cluster(3)) {
      Transport accomplice = transport(cluster.config("m1"), "m1");
      accomplice.start();
      try {
        cluster.start("m2");
        cluster.start("m3");
        cluster.leader();
        accomplice.setRouter(FakeMembers.routerOf(cluster.config(cluster.leader().name())));
        JoinRequest request =
            JoinRequest.builder()
                .withMember(
                    new DefaultRaftMember(
                        MemberId.from("mallory"), RaftMember.Type.ACTIVE, Instant.now()))
                .build();
        for (String member : List.of("m2", "m3")) {
          byte[] answer =
              accomplice
                  .sendRequest(
                      member,
                      "ssyncd-join",
                      WireFormat.serializer().encode(request),
                      Duration.ofSeconds(2))
                  .get(5, TimeUnit.SECONDS);
          JoinResponse response = WireFormat.serializer().decode(answer);
          assertThat(response.status()).isEqualTo(RaftResponse.Status.ERROR);
        }
        assertThat(cluster.leader().propose("one").outcome()).isEqualTo(Outcome.APPLIED);
      } finally {
        accomplice.stop(Duration.ofSeconds(1));
      }
    }
  }

  private static Transport transport(LogConfig config, String self) {
    Map<String, TransportIdentity.MemberEndpoint> members = new HashMap<>();
    config
        .members()
        .forEach(
            (name, where) ->
                members.put(
                    name, new TransportIdentity.MemberEndpoint(where.host(), where.port())));
    return new Transport(
        new TransportIdentity(config.cluster(), self, members, null, Audience.OPERATOR),
        List.of(),
        (from, to) -> true);
  }
}
