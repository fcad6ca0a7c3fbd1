package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.FencedException;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.peer.NonBlockingSink;
import io.ssyncd.node.time.ClusterTime;
import io.ssyncd.session.Mutation;
import io.ssyncd.table.TableView;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the handshake, reloads, stalls and concurrent traffic with real HAProxy processes. */
@Tag("haproxy")
class HaproxyConnectionTest extends HaproxyFixture {
  private static void edit(HaproxyProcess haproxy, String from, String to) throws IOException {
    Files.writeString(
        haproxy.configFile(), Files.readString(haproxy.configFile()).replace(from, to));
  }

  @ParameterizedTest
  @CsvSource({
    "' haproxy', ' other', localpeer",
    "server ssyncd, server other, no server named ssyncd"
  })
  void saysWhichNameIsWrong(String from, String to, String message) throws Exception {
    HaproxyProcess haproxy = configure(STICKY);
    edit(haproxy, from, to);
    Balancer balancer = new Balancer(haproxy.start());

    balancer.awaitWarning("haproxy-unreachable", message, Readiness.State.NOT_READY);
    assertThat(balancer.link().status().connected()).isFalse();
  }

  @Test
  void connectsOverTcpWithAWarning() throws Exception {
    String host = Host.createLoopbackHosts(1).get(0).address();
    HaproxyProcess haproxy = configure(STICKY);
    edit(haproxy, haproxy.peerSocket() + " mode 600", host + ":10000");
    haproxy.start().visit(CLIENTS);
    InetSocketAddress peer = new InetSocketAddress(host, 10000);
    Endpoint endpoint = open(peer, "haproxy");
    InMemoryChannel unused = new InMemoryChannel(cluster, endpoint, null);
    endpoint.sink().write(WriteOrder.ofPromotion(cluster.table(), WriteOrder.Fence.NONE));

    awaitRecords(300);
    assertThat(factory(peer, "haproxy").objections())
        .extracting(Warning::code)
        .containsExactly("haproxy-peer-open");
  }

  @Test
  void reportsAnInternalErrorAndRecovers() throws Exception {
    AtomicBoolean broken = new AtomicBoolean(true);
    HaproxyProcess haproxy = configure(STICKY).start();
    connector =
        new Connector() {
          @Override
          public ByteStream connect(SocketAddress address) throws IOException {
            if (broken.get() && address.equals(UnixDomainSocketAddress.of(haproxy.peerSocket()))) {
              throw new NoClassDefFoundError("a replaced jar");
            }
            return Connector.system().connect(address);
          }

          @Override
          public boolean isListening(SocketAddress address) throws IOException {
            return Connector.system().isListening(address);
          }
        };
    Balancer balancer = new Balancer(haproxy);

    balancer.awaitWarning("haproxy-unreachable", "internal error", Readiness.State.NOT_READY);
    assertThatIOException()
        .isThrownBy(balancer.link()::openWriter)
        .withMessageContaining("internal error");

    broken.set(false);
    assertThat(populate(balancer.lead())).hasSameSizeAs(CLIENTS);
  }

  @Test
  void detectsHungProcessAndRecovers() throws Exception {
    Balancer leader = start(STICKY).lead();
    populate(leader);
    long worker = leader.haproxy.workerPid();
    HaproxyProcess.signal("STOP", worker);
    leader.awaitWarning("haproxy-unreachable", "does not respond", Readiness.State.NOT_READY);
    HaproxyProcess.signal("CONT", worker);

    assertThat(leader.sync().unchanged()).isEqualTo(300);
  }

  @Test
  void stopsWritingWithoutConfirmationWhenTheProcessHangs() throws Exception {
    Balancer standby = start(STICKY);
    standby.sync();
    List<String> servers = populate(start(STICKY).lead());
    List<Mutation> changes = cluster.drainAcceptedMutations();
    NonBlockingSink sink = (NonBlockingSink) standby.endpoint.sink();
    WriteOrder order = WriteOrder.ofStandbySync(cluster.table(), Set.of(), WriteOrder.Fence.NONE);
    sink.changed(changes.subList(0, 100));
    await(() -> sink.tryWrite(order).isPresent());
    await(() -> standby.haproxy.entryCount("shop") > 0);
    assertThat(standby.haproxy.command("show peers")).doesNotContainPattern("last_acked=[1-9]");

    long worker = standby.haproxy.workerPid();
    HaproxyProcess.signal("STOP", worker);
    sink.changed(changes.subList(100, 200));
    await(() -> sink.tryWrite(order).isEmpty());
    standby.awaitWarning("haproxy-unreachable", "does not respond", Readiness.State.NOT_READY);
    HaproxyProcess.signal("CONT", worker);

    standby.sync();
    assertThat(standby.haproxy.visit(CLIENTS)).isEqualTo(servers);
  }

  @Test
  void idleConnectionOutlastsThePeerTimeout() throws Exception {
    Balancer leader = start(sticky("type string len 32 size 1k expire 11s")).lead();
    populate(leader);

    awaitRecords(0);
    assertThat(leader.link().connectionCount()).isEqualTo(1);
  }

  @Test
  void doesNotMistakeRepeatedUpdatesForNewUses() throws Exception {
    HaproxyProcess unattended = configure(STICKY).start();
    unattended.visit(CLIENTS);
    List<String> later = populate(start(STICKY).lead());
    Balancer standby = new Balancer(unattended);
    standby.sync();

    assertThat(standby.link().traffic()).isZero();
    assertThat(unattended.visit(CLIENTS)).isEqualTo(later);
  }

  @Test
  void trackingBeforeTheRefillErasesNeitherServerNorTag() throws Exception {
    Balancer leader = start(sticky(HaproxyProcess.DEFAULT_TABLE + " store gpt0,conn_cnt")).lead();
    String expected = "server=" + leader.haproxy.visit(List.of("alice")).get(0) + " gpt0=7";
    leader.haproxy.command("set table shop key alice data.gpt0 7");
    await(() -> replicatedData("alice").startsWith(expected));
    leader.haproxy.close();
    await(() -> leader.link().tables() == null);
    leader.haproxy.start().command("set table shop key alice data.conn_cnt 1");
    await(() -> leader.link().tables() != null && leader.link().tables().size() == 1);

    leader.sync();
    leader.commitAll();
    assertThat(replicatedData("alice")).startsWith(expected);
    assertThat(leader.haproxy.command("show table shop")).contains("gpt0=7");
  }

  @Test
  void newLeaderKeepsUndatedChangesFromWhileItsDaemonWasDown() throws Exception {
    Balancer leader = start(sticky("type string len 32 size 1k store gpt0")).lead();
    populate(leader);
    leader.endpoint.close();
    await(() -> leader.link().tables() == null);
    leader.haproxy.command("set table shop key " + CLIENTS.get(0) + " data.gpt0 7");
    new Balancer(leader.haproxy).lead().commitAll();

    assertThat(replicatedData(CLIENTS.get(0))).contains("gpt0=7");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void operatorsWriteKeepsABanFromWhileTheDaemonWasDown(boolean lastKnown) throws Exception {
    Balancer stopped = start(sticky("type string len 32 size 1k store gpt0")).lead();
    populate(stopped);
    stopped.endpoint.close();
    await(() -> stopped.link().tables() == null);
    stopped.haproxy.command("set table shop key " + CLIENTS.get(0) + " data.gpt0 7");
    TableView state =
        lastKnown
            ? new ClusterTime(HostClock.system(), () -> 0).lastKnownForEndpoints(cluster::table)
            : cluster.table();

    new Balancer(stopped.haproxy)
        .write(WriteOrder.ofOperatorRequest(state, Set.of(), WriteOrder.Fence.NONE));

    assertThat(stopped.haproxy.command("show table shop key " + CLIENTS.get(0))).contains("gpt0=7");
  }

  @Test
  void doesNotOverwriteNewerLocalEntries() throws Exception {
    Balancer standby = start(STICKY);
    standby.sync();
    populate(start(STICKY).lead());
    List<String> later = standby.haproxy.visit(CLIENTS);
    await(() -> standby.link().traffic() >= 300);
    standby.endpoint.sink().changed(List.of());

    assertThat(standby.sync().applied()).isZero();
    assertThat(standby.haproxy.visit(CLIENTS)).isEqualTo(later);
  }

  @Test
  void refillsAfterReloadRightAfterTheStart() throws Exception {
    Balancer leader = start(STICKY).lead();
    List<String> servers = populate(leader);
    leader.reload();

    assertThat(leader.endpoint.sink().isUnwritten()).isTrue();
    assertThat(leader.sync().complete()).isTrue();
    assertThat(leader.haproxy.visit(CLIENTS)).isEqualTo(servers);
  }

  @Test
  void refillsAfterReloadInChrootThatHidesThePeerSocket() throws Exception {
    assumeTrue("root".equals(System.getProperty("user.name")), "chroot needs root");
    populate(start(STICKY).lead());
    Balancer jailed = start(STICKY + "global\nchroot $DIR");
    jailed.sync();
    awaitEndOfInitialResync(jailed.haproxy);
    jailed.reload();

    assertThat(jailed.sync().applied()).isEqualTo(300);
    assertThat(jailed.haproxy.entryCount("shop")).isEqualTo(300);
  }

  @Test
  void readsUnderTrafficAndDuringReloadDeleteNothing() throws Exception {
    List<String> many = HaproxyProcess.cookies(0, 50_000);
    Balancer leader = start(STICKY).lead();
    leader.haproxy.visitPipelined(many);
    awaitRecords(many.size());
    List<String> servers = leader.haproxy.visit(CLIENTS);
    for (int to = many.size(); to > 40_000; to -= 500) {
      leader.link().resync();
      leader.haproxy.visitPipelined(many.subList(to - 500, to));
    }
    assertThat(leader.link().tables().tablesWithLostEntries()).isEmpty();
    awaitEndOfInitialResync(leader.haproxy);
    leader.reload();

    assertThat(leader.sync().complete()).isTrue();
    assertThat(cluster.acceptedMutations()).noneMatch(Mutation.Delete.class::isInstance);
    assertThat(leader.haproxy.entryCount("shop")).isEqualTo(many.size());
    assertThat(leader.haproxy.visit(CLIENTS)).isEqualTo(servers);
  }

  @Test
  void adoptsEntriesFromAPlainPeer() throws Exception {
    useAdminSocket = true;
    HaproxyProcess ours = configure(STICKY);
    HaproxyProcess plain = configurePlainPeerOf(ours, STICKY);
    new Balancer(ours.start()).lead();
    List<String> servers = plain.start().visit(CLIENTS);

    awaitRecords(300);
    assertThat(replicatedData(CLIENTS.get(0))).isEqualTo("server=" + servers.get(0));
  }

  /** The change restores the data that the killed process had, as a late transfer would. */
  @Test
  void adoptsAPlainPeersUnbanAfterARestart() throws Exception {
    useAdminSocket = true;
    String table = sticky("type string len 64 size 1k expire 30m store gpt0");
    String client = CLIENTS.get(0);
    HaproxyProcess ours = configure(table);
    HaproxyProcess plain = configurePlainPeerOf(ours, table);
    Balancer leader = new Balancer(ours.start()).lead();
    plain.start().visit(CLIENTS);
    awaitRecords(300);
    leader.sync();
    LocalTables old = leader.link().tables();
    ours.close();
    ours.start();
    await(() -> Stream.ofNullable(leader.link().tables()).anyMatch(now -> now != old));
    leader.sync();
    awaitEndOfInitialResync(ours);
    leader.readAll();
    leader.readAll();
    leader.sync();

    for (int tag : List.of(1, 0)) {
      plain.command("set table shop key " + client + " data.gpt0 " + tag);
      await(() -> ours.command("show table shop key " + client).contains("gpt0=" + tag));
      leader.readAll();
      await(() -> replicatedData(client).contains("gpt0=" + tag));
    }
  }

  private HaproxyProcess configurePlainPeerOf(HaproxyProcess ours, String table) throws Exception {
    HaproxyProcess plain = configure(table);
    edit(plain, " haproxy", " plain");
    edit(plain, "server ssyncd", "server haproxy " + ours.peerSocket() + " #");
    ours.configure("server plain " + plain.peerSocket() + "\n" + table);
    return plain;
  }

  @Test
  void retriesChangesThatAFullQueueRefused() throws Exception {
    Balancer leader = start(STICKY).lead();
    cluster.setQueueFull(true);
    leader.haproxy.visit(CLIENTS);
    leader.readAll();
    await(leader.link().member.proposer::isStuck);
    assertThat(recordCount()).isZero();
    cluster.setQueueFull(false);

    awaitRecords(300);
  }

  @Test
  void dryRunAndFencedWriteChangeNothing() throws Exception {
    populate(start(STICKY).lead());
    Balancer standby = start(STICKY);
    ScopeReport plan =
        standby.write(
            new WriteOrder(
                cluster.table(),
                Set.of(),
                /* dryRun= */ true,
                /* force= */ false,
                WriteOrder.Fence.NONE));

    assertThat(plan.applied()).isEqualTo(300);
    assertThat(plan.toString()).doesNotContain("secret");
    assertThatThrownBy(() -> standby.write(WriteOrder.ofPromotion(cluster.table(), () -> false)))
        .isInstanceOf(FencedException.class);
    assertThat(standby.haproxy.entryCount("shop")).isZero();
  }

  @ParameterizedTest
  @CsvSource({"ff00, reserved class", "0a80ffff7f, length", "0a820102, shorter"})
  void malformedInputEndsTheConnectionAndKeepsAllRecords(String hex, String cause)
      throws Exception {
    Balancer leader = start(STICKY).lead();
    List<String> servers = populate(leader);
    leader.haproxy.close();
    Files.deleteIfExists(leader.haproxy.peerSocket());
    try (ServerSocketChannel mock = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        SocketChannel peer =
            mock.bind(UnixDomainSocketAddress.of(leader.haproxy.peerSocket())).accept()) {
      peer.write(ByteBuffer.wrap(HexFormat.of().parseHex("3230300a" + hex)));
      assertThat(Channels.newInputStream(peer).readAllBytes())
          .asString()
          .startsWith("HAProxyS 2.1");
      leader.awaitWarning("haproxy-malformed", cause, Readiness.State.NOT_READY);
    }
    leader.haproxy.start();
    leader.sync();

    assertThat(leader.link().status().malformed()).isEqualTo(1);
    assertThat(leader.haproxy.visit(CLIENTS)).isEqualTo(servers);
  }
}
