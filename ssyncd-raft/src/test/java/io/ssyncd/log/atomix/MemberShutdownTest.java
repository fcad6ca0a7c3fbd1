package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Audience;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.LoopbackNetwork;
import io.ssyncd.log.RecordingListener;
import io.ssyncd.log.RecordingMachine;
import io.ssyncd.log.atomix.disk.VoteAndAckFiles;
import io.ssyncd.log.atomix.net.NetworkFaultInjector;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.net.TransportIdentity;
import io.ssyncd.log.atomix.storage.LogEndTracker;
import io.ssyncd.log.atomix.storage.LogFiles;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a member cleans up when its shutdown is interrupted or operations are still pending.
 */
@Tag("raft")
class MemberShutdownTest {
  /**
   * A member name that no other test uses, so that this member's threads can be identified by name.
   */
  private static final String NAME = "ending";

  @TempDir Path directory;

  @Test
  void releasesAllResourcesEvenIfServerShutdownThrows() throws Exception {
    String host = LoopbackNetwork.findUnused().address(1);
    LogConfig.MemberAddress address =
        new LogConfig.MemberAddress(host, LoopbackNetwork.PORT, false);
    LogConfig config =
        new LogConfig(
                NAME,
                directory,
                "end",
                new TreeMap<>(Map.of(NAME, address)),
                Duration.ofMillis(500),
                Duration.ofMillis(100),
                Durability.OS)
            .withPlainText();
    LogFiles files = new LogFiles(config);
    files.ensureWritableDirectory();
    VoteAndAckFiles ledgers = VoteAndAckFiles.open(directory);
    Transport transport =
        new Transport(
            new TransportIdentity(
                "end",
                NAME,
                Map.of(NAME, new TransportIdentity.MemberEndpoint(host, LoopbackNetwork.PORT)),
                null,
                Audience.OPERATOR),
            config.allow(),
            NetworkFaultInjector.ALLOW_ALL);
    transport.start();
    LocalRaftMember member =
        new LocalRaftMember(
            config,
            AtomixLogTest.SMALL,
            transport,
            null,
            ledgers,
            new LogEndTracker(
                ledgers.acks().acknowledgedTerm(), files.verifyAndRecoverLog(ledgers)),
            new RecordingMachine(),
            new RecordingListener(),
            null,
            null);
    member.start();

    // The interrupt makes the wait for the Raft server thread throw during shutdown.
    Thread.currentThread().interrupt();
    member.stop("for the test");

    assertThat(Thread.interrupted()).as("the caller is told").isTrue();
    assertThat(member.probeThread.isShutdown()).isTrue();
    try (ServerSocket bound =
        new ServerSocket(LoopbackNetwork.PORT, 1, InetAddress.getByName(host))) {
      assertThat(bound.isBound()).as("the transport's port is free").isTrue();
    }
    // Once the member's threads have exited, its files are closed too.
    await().atMost(LogCluster.TIMEOUT).until(() -> memberThreadCount() == 0);
  }

  private static long memberThreadCount() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().matches("(ssyncd|raft)-.*" + NAME + ".*"))
        .count();
  }

  @Test
  void pendingSnapshotFailsWhenLogIsClosed() throws Exception {
    try (LogCluster cluster =
        new LogCluster(
                directory,
                3,
                config -> new AtomixLog(config, AtomixLogTest.SMALL),
                log -> ((AtomixLog) log).abort())
            .startAll()) {
      LogCluster.Node leader = cluster.leader();
      leader.propose("one");
      cluster.followers().forEach(node -> cluster.kill(node.name()));
      // A snapshot completes only when a later entry is committed, which cannot happen without a
      // quorum.
      CompletableFuture<Void> snapshot = leader.log().snapshot();
      leader.log().close();
      assertThatExceptionOfType(ExecutionException.class)
          .isThrownBy(() -> snapshot.get(LogCluster.TIMEOUT.toSeconds(), TimeUnit.SECONDS))
          .withCauseInstanceOf(LogUnavailableException.class);
    }
  }
}
