package io.ssyncd.haproxy.model;

import static io.ssyncd.haproxy.admin.TableCommands.Removal.GONE;
import static io.ssyncd.haproxy.admin.TableCommands.Removal.IN_USE;
import static io.ssyncd.haproxy.admin.TableCommands.Removal.REFUSED;
import static io.ssyncd.haproxy.peers.PeerProtocol.RESYNC_FINISHED;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.AdminSocket.PeersSection;
import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.haproxy.admin.TableCommands;
import io.ssyncd.haproxy.model.HaproxyModel.Config;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.PeerSocket;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.Simulator;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.testkit.HaproxyProcess;
import java.io.Closeable;
import java.io.IOException;
import java.net.SocketAddress;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that the model behaves like the real HAProxy wherever replication depends on it. */
class HaproxyContractTest {
  private static final List<String> SERVERS = List.of("a", "b", "c");
  private static final Duration EXPIRE = Duration.ofMinutes(30);
  private static final Config DEFAULT = new Config(SERVERS, 1000, EXPIRE);
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  abstract static class Contract {
    final List<Closeable> connections = new ArrayList<>();

    abstract MemberRuntime runtime();

    abstract Connector connector();

    abstract SocketAddress peerSocket();

    abstract SocketAddress adminSocket();

    /** Kills any running process first. */
    abstract void start(Config config) throws IOException;

    abstract void reload(Config config) throws IOException;

    abstract String visit(String cookie) throws IOException;

    /** Sends a request that a rule tracks and then denies. */
    abstract void track(String cookie) throws IOException;

    /** Starts a request that tracks an entry until the result is closed. */
    abstract Closeable startTrackedRequest(String cookie) throws IOException;

    /** Starts with a request of a client to which the server never responds. */
    abstract void startWithEndlessRequest() throws IOException;

    abstract void stop();

    @AfterEach
    void closeEverything() throws IOException {
      for (Closeable connection : connections) {
        connection.close();
      }
      stop();
    }

    @Test
    void refusesAPeerThatExpectsAnotherName() throws Exception {
      start(DEFAULT);

      assertThatThrownBy(() -> dial().handshake("other"))
          .isInstanceOf(PeerSocket.RefusedException.class)
          .hasMessageContaining("localpeer has another name");
    }

    @Test
    void definesItsTableInAFullReadEvenIfItIsEmpty() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);

      assertThat(peer.table().id()).isEqualTo(1);
      assertThat(peer.table().scope().name()).isEqualTo("shop");
      assertThat(HexFormat.of().formatHex(peer.table().layout().encoded.toArray()))
          .isEqualTo("0621f3f1fe00f0e5ed05");
    }

    @Test
    void reportsNothingUntilItsResyncRequestIsAnswered() throws Exception {
      start(DEFAULT);
      ScriptedPeer peer = connect();
      String server = visit("x");

      assertThat(peer.startRead()).containsExactly("request", "read x=" + server, "partial");
      assertThat(peer.exchange(RESYNC_FINISHED, "confirm")).containsExactly("confirm");
      assertThat(peer.confirmRead()).containsExactly("live x=" + server);
      assertThat(peer.startRead()).endsWith("finished");
    }

    @Test
    void clientKeepsItsServerAndEachUseIsReported() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      String server = visit("x");
      peer.receiveUntil("live x=" + server);

      for (int i = 0; i < 10; i++) {
        peer.barrier();
        assertThat(visit("x")).isEqualTo(server);
        peer.receiveUntil("live x=" + server);
      }
      assertThat(peer.entry("x").serverId()).isEqualTo(SERVERS.indexOf(server) + 1);
    }

    @Test
    void trackingRuleReportsAnEntryWithoutAServerAndChangesNoData() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      peer.write("known", "b", 2, Duration.ZERO);
      command("set table shop key known data.gpt0 1");
      assertThat(peer.barrier()).containsExactly("live known=b");

      track("new");
      track("known");

      assertThat(peer.receiveUntil("live known=b")).contains("live new=");
      assertThat(peer.entry("new").isBlank()).isTrue();
      assertThat(peer.entry("known").describeData()).isEqualTo("server=b gpt0=1");
    }

    @Test
    void repeatsOnlyUnacknowledgedUpdatesOnANewConnection() throws Exception {
      ScriptedPeer first = startAndFinishResync(DEFAULT);
      setTag(first, "acknowledged");
      first.acknowledge();
      setTag(first, "repeated");

      assertThat(connect().barrier()).containsExactly("live repeated=");
      assertThatThrownBy(first::barrier).isInstanceOf(IOException.class);
    }

    @Test
    void fullReadStartsAfterTheLastAcknowledgedUpdate() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      setTag(peer, "old");
      peer.acknowledge();
      peer.write("written", "a", 1, Duration.ZERO);
      setTag(peer, "new");

      assertThat(peer.startRead())
          .containsExactly("read new=", "read written=a", "read old=", "finished");
      assertThat(peer.confirmRead()).containsExactly("live new=");
    }

    @Test
    void holdsBackUpdatesUntilAFullReadIsConfirmed() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      peer.startRead();
      command("set table shop key x data.gpt0 7");

      assertThat(peer.barrier()).isEmpty();
      assertThat(peer.confirmRead()).containsExactly("live x=");
      assertThat(peer.entry("x").describeData()).isEqualTo("gpt0=7");
    }

    @Test
    void lastUpdateWinsHoweverOldItIs() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      peer.write("x", "a", 1, Duration.ZERO);
      peer.write("x", "b", 2, Duration.ofMinutes(10));

      assertThat(peer.read()).containsExactly("read x=b", "finished");
      assertThat(runtime().currentTimeMillis() - peer.entry("x").usedMs())
          .isCloseTo(Duration.ofMinutes(10).toMillis(), within(TIMEOUT.toMillis()));
      assertThat(visit("x")).isEqualTo("b");
    }

    @Test
    void prefersTheServersNameAndFallsBackToItsId() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      peer.write("named", "a", 3, Duration.ZERO);
      peer.write("renamed", "unknown", 2, Duration.ZERO);
      peer.write("unnamed", "c", 3, Duration.ZERO);
      peer.write("unnamed", "", 1, Duration.ZERO);

      assertThat(List.of(visit("named"), visit("renamed"), visit("unnamed")))
          .containsExactly("a", "b", "c");
    }

    @Test
    void doesNotReportAnExpiry() throws Exception {
      ScriptedPeer peer = startAndFinishResync(new Config(SERVERS, 1000, Duration.ofMillis(200)));
      peer.write("x", "a", 1, Duration.ZERO);
      await(() -> command("show table").contains("used:0\n"));

      assertThat(peer.barrier()).isEmpty();
      assertThat(peer.read()).containsExactly("finished");
    }

    @Test
    void countsAndFindsAnErasedEntry() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      peer.write("x", "b", 2, Duration.ZERO);
      peer.blank("x");
      await(() -> command("show table shop key x").contains(" exp=0 "));

      assertThat(admin().runAll(List.of("show table shop key absent", "show table")))
          .containsExactly("", "# table: shop, type: string, size:1000, used:1");
    }

    @Test
    void countsARequestThatAwaitsItsResponseAsAnEntryAndAsAStream() throws Exception {
      startWithEndlessRequest();

      await(() -> command("show table").contains("used:1\n"));
      assertThat(command("show table shop")).doesNotContain("key=");
      assertThat(command("show stat -1 2 -1"))
          .startsWith("# pxname,svname,qcur,qmax,scur,smax,slim,stot,")
          .containsPattern("\nshop,BACKEND,0,0,1,\\d+,\\d+,1,");
    }

    @Test
    void doesNotReportClearTable() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);

      peer.write("cleared", "b", 2, Duration.ZERO);
      peer.write("kept", "c", 3, Duration.ZERO);
      command("clear table shop key cleared");

      assertThat(peer.barrier()).isEmpty();
      assertThat(peer.read()).containsExactly("read kept=c", "finished");
      command("clear table shop");
      assertThat(peer.read()).containsExactly("finished");
    }

    @Test
    void clearsSingleKeysInOnePipeline() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      peer.write("a", "a", 1, Duration.ZERO);
      peer.write("a; \t<<\\", "b", 2, Duration.ZERO);
      peer.write("blank", "c", 3, Duration.ZERO);
      peer.blank("blank");
      OpaqueKey odd = keyOf("shop", "a; \t<<\\");

      assertThat(command("show table shop key " + TableCommands.keyArgument(odd)))
          .contains("server_key=b");
      assertThat(clear(odd, keyOf("/other", "a"), keyOf("shop", "absent"), keyOf("shop", "blank")))
          .containsExactly(GONE, REFUSED, GONE, GONE);
      assertThat(peer.read()).containsExactly("read a=a", "finished");
    }

    @Test
    void clearingAKeyDropsItsUnsentUpdate() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      peer.startRead();
      command("set table shop key x data.gpt0 7");

      assertThat(clear(keyOf("shop", "x"))).containsExactly(GONE);
      assertThat(peer.confirmRead()).isEmpty();
    }

    @Test
    @SuppressWarnings("try")
    void cannotClearAnEntryUntilItsRequestEnds() throws Exception {
      startAndFinishResync(DEFAULT);
      try (Closeable unused = startTrackedRequest("x")) {
        await(() -> command("show table shop key x").contains(" use=1 "));

        assertThat(clear(keyOf("shop", "x"))).containsExactly(IN_USE);
        command("clear table shop");
        assertThat(command("show table")).contains("used:1\n");
      }
      await(() -> command("show table shop key x").contains(" use=0 "));
      assertThat(clear(keyOf("shop", "x"))).containsExactly(GONE);
      assertThat(command("show table")).contains("used:0\n");
    }

    @Test
    @SuppressWarnings("try")
    void removesAnExpiredEntryWhenItsRequestEnds() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      try (Closeable unused = startTrackedRequest("x")) {
        await(() -> command("show table shop key x").contains(" use=1 "));
        peer.barrier();
        peer.blank("x");
        await(() -> command("show table shop key x").contains(" use=1 exp=0 "));
      }
      await(() -> command("show table").contains("used:0\n"));
    }

    @Test
    void keepsUsingAnEntryWhoseLifetimeAPeerHasShortened() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      // HAProxy 3.4 honors a short lifetime, but only that of a new entry.
      peer.write("x", "b", 2, Duration.ZERO);
      peer.write("x", "b", 2, EXPIRE);
      runtime().sleep(Duration.ofMillis(50));

      assertThat(peer.read()).containsExactly("expired x=b", "finished");
      assertThat(visit("x")).isEqualTo("b");
    }

    @Test
    void blankEntrySelectsNoServer() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      List<String> servers = new ArrayList<>();
      for (int i = 0; i < 20; i++) {
        peer.write("x" + i, "b", 2, Duration.ZERO);
        peer.blank("x" + i);
      }
      runtime().sleep(Duration.ofMillis(50));

      assertThat(command("show table shop"))
          .containsPattern(": key=x0 use=0 exp=0 (shard=0 )?server_id=0 gpt0=0 server_key=-\n");
      for (int i = 0; i < 20; i++) {
        servers.add(visit("x" + i));
      }
      assertThat(servers).containsAnyOf("a", "c");
    }

    @Test
    void fullTableSilentlyEvictsTheEntryThatWasAddedFirst() throws Exception {
      ScriptedPeer peer = startAndFinishResync(new Config(SERVERS, 2, EXPIRE));
      peer.write("newer", "a", 1, Duration.ofMinutes(1));
      peer.write("older", "b", 2, Duration.ofMinutes(2));
      peer.write("added", "c", 3, Duration.ZERO);

      assertThat(peer.read()).containsExactly("read older=b", "read added=c", "finished");
      assertThat(command("show table")).contains("# table: shop, type: string, size:2, used:2\n");
    }

    @Test
    void reloadTransfersEntriesWithTheirAgesAndServerIds() throws Exception {
      ScriptedPeer old = startAndFinishResync(DEFAULT);
      old.write("x", "a", 1, Duration.ofMinutes(10));
      reload(new Config(List.of("c", "b", "a"), 1000, EXPIRE));
      assertThatThrownBy(() -> old.receiveUntil("nothing")).hasMessageContaining("closed");

      ScriptedPeer peer = connect();
      AdminSocket admin = admin();
      await(() -> admin.findConnectedSection().transferComplete());
      assertThat(admin.findConnectedSection()).isEqualTo(new PeersSection("ssyncd", true, true, 1));
      assertThat(peer.read()).containsExactly("read x=a", "finished");
      assertThat(peer.entry("x").serverId()).isEqualTo(1);
      assertThat(runtime().currentTimeMillis() - peer.entry("x").usedMs())
          .isCloseTo(Duration.ofMinutes(10).toMillis(), within(TIMEOUT.toMillis()));
      assertThat(visit("x")).isEqualTo("a");
    }

    @Test
    void reloadDuringTheResyncTransfersNothingAndTheNewProcessAsksItsPeer() throws Exception {
      start(DEFAULT);
      ScriptedPeer old = connect();
      old.receiveUntil("request");
      visit("x");
      reload(DEFAULT);
      assertThatThrownBy(() -> old.receiveUntil("nothing")).hasMessageContaining("closed");

      ScriptedPeer peer = connect();
      assertThat(peer.read()).containsExactly("partial");
      // Reads keep the connection alive. A barrier would not do, because HAProxy takes it for the
      // response to a request that it is about to send, and then omits that request.
      await(() -> peer.startRead().contains("request"));
      assertThat(admin().findConnectedSection())
          .isEqualTo(new PeersSection("ssyncd", false, false, 1));
    }

    @Test
    void restartLosesTheEntriesAndTheEndOfTheHold() throws Exception {
      startAndFinishResync(DEFAULT).write("x", "a", 1, Duration.ZERO);
      AdminSocket old = admin();
      assertThat(old.runAll(List.of("experimental-mode on", "set var proc.ssyncd_filled int(1)")))
          .containsExactly("", "");
      assertThat(old.isFilled()).isTrue();

      assertThat(startAndFinishResync(DEFAULT).read()).containsExactly("finished");
      assertThat(admin().isFilled()).isFalse();
      assertThatThrownBy(old::isFilled).isInstanceOf(IOException.class);
    }

    @Test
    void disconnectsASilentPeer() throws Exception {
      ScriptedPeer peer = startAndFinishResync(DEFAULT);
      long start = runtime().nanoTime();

      assertThatThrownBy(() -> peer.receiveUntil("nothing")).hasMessageContaining("closed");
      assertThat(Duration.ofNanos(runtime().nanoTime() - start))
          .isGreaterThan(Duration.ofSeconds(4));
      assertThatThrownBy(() -> admin().findConnectedSection()).isInstanceOf(IOException.class);
    }

    @Test
    void adminSocketDescribesTheProcessAndItsServers() throws Exception {
      start(DEFAULT);
      AdminSocket admin = admin();

      assertThat(admin.release()).isNotNull();
      AdminSocket.ProcessInfo process = admin.process();
      assertThat(process.stopping()).isFalse();
      assertThat(process.uptime()).isLessThan(TIMEOUT);
      assertThat(Duration.between(process.started(), runtime().now()).abs()).isLessThan(TIMEOUT);
      assertThat(Server.parseAll(admin.run("show servers state")))
          .containsExactly(
              new Server("shop", "a", 1, "", Server.Health.UNCHECKED),
              new Server("shop", "b", 2, "", Server.Health.UNCHECKED),
              new Server("shop", "c", 3, "", Server.Health.UNCHECKED));
    }

    private ScriptedPeer startAndFinishResync(Config config) throws Exception {
      start(config);
      ScriptedPeer peer = connect();
      assertThat(peer.receiveUntil("request")).hasSize(1);
      assertThat(peer.exchange(RESYNC_FINISHED, "confirm")).hasSize(1);
      peer.read();
      return peer;
    }

    /** Causes exactly one update, whereas a client's request can cause two. */
    private void setTag(ScriptedPeer peer, String key) throws Exception {
      command("set table shop key " + key + " data.gpt0 1");
      assertThat(peer.barrier()).containsExactly("live " + key + "=");
    }

    private ScriptedPeer dial() throws IOException {
      ScriptedPeer peer = new ScriptedPeer(runtime(), connector(), peerSocket());
      connections.add(peer);
      return peer;
    }

    private ScriptedPeer connect() throws Exception {
      ScriptedPeer peer = dial();
      peer.handshake(HaproxyModel.LOCAL_PEER);
      return peer;
    }

    private AdminSocket admin() throws Exception {
      AdminSocket admin = AdminSocket.open(runtime(), connector(), AdminAddress.of(adminSocket()));
      connections.add(admin);
      return admin;
    }

    private String command(String line) throws Exception {
      try (AdminSocket admin =
          AdminSocket.open(runtime(), connector(), AdminAddress.of(adminSocket()))) {
        return admin.run(line);
      }
    }

    private static OpaqueKey keyOf(String table, String cookie) {
      return new OpaqueKey(new Scope(Kind.HAPROXY, table), Bytes.utf8("\6" + cookie));
    }

    private List<TableCommands.Removal> clear(OpaqueKey... keys) throws Exception {
      return TableCommands.clear(admin(), "ssyncd", List.of(keys));
    }

    private void await(Callable<Boolean> condition) throws Exception {
      long deadline = runtime().nanoTime() + TIMEOUT.toNanos();
      while (!condition.call()) {
        assertThat(runtime().nanoTime() - deadline).as("the time past the deadline").isNegative();
        runtime().sleep(Duration.ofMillis(20));
      }
    }
  }

  @Nested
  class Model extends Contract {
    private final Simulator simulator = new Simulator(Long.getLong("ssyncd.seed", 1));
    private final MemberRuntime runtime = simulator.newProcess("test");
    private final HaproxyModel haproxy = new HaproxyModel(simulator, DEFAULT);

    @Override
    MemberRuntime runtime() {
      return runtime;
    }

    @Override
    Connector connector() {
      return haproxy.connectorFor(runtime);
    }

    @Override
    SocketAddress peerSocket() {
      return HaproxyModel.PEER_SOCKET;
    }

    @Override
    SocketAddress adminSocket() {
      return HaproxyModel.ADMIN_SOCKET;
    }

    @Override
    void start(Config config) {
      haproxy.configure(config);
      haproxy.start();
    }

    @Override
    void reload(Config config) {
      haproxy.configure(config);
      haproxy.reload();
    }

    @Override
    String visit(String cookie) {
      return haproxy.visit(cookie);
    }

    @Override
    void track(String cookie) {
      haproxy.track(cookie);
    }

    @Override
    Closeable startTrackedRequest(String cookie) {
      return haproxy.startTrackedRequest(cookie)::run;
    }

    @Override
    void startWithEndlessRequest() {
      start(DEFAULT);
      haproxy.startEndlessRequest();
    }

    @Override
    void stop() {
      simulator.close();
    }
  }

  @Nested
  @Tag("haproxy")
  class Real extends Contract {
    private HaproxyProcess haproxy;

    @BeforeEach
    void requireHaproxy(@TempDir Path directory) throws IOException {
      haproxy = new HaproxyProcess(directory);
      assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    }

    @Override
    MemberRuntime runtime() {
      return MemberRuntime.system();
    }

    @Override
    Connector connector() {
      return Connector.system();
    }

    @Override
    SocketAddress peerSocket() {
      return UnixDomainSocketAddress.of(haproxy.peerSocket());
    }

    @Override
    SocketAddress adminSocket() {
      return UnixDomainSocketAddress.of(haproxy.adminSocket());
    }

    @Override
    void start(Config config) throws IOException {
      haproxy.close();
      configure(config).start();
    }

    @Override
    void reload(Config config) throws IOException {
      configure(config).reload();
    }

    private HaproxyProcess configure(Config config) throws IOException {
      String table =
          "type string len 32 size %s expire %sms store gpt0"
              .formatted(config.tableSize(), config.expire().toMillis());
      return haproxy.configure(
          HaproxyProcess.stickyBackend(table, config.servers().toArray(String[]::new))
              + """
                acl denied req.cook(DENY) -m found
                http-request track-sc0 req.cook(SID) if denied
                http-request wait-for-body time 1m if denied METH_POST
                http-request return status 403 content-type text/plain string . hdr backend none if denied
              """);
    }

    @Override
    String visit(String cookie) throws IOException {
      return haproxy.visit(List.of(cookie)).get(0);
    }

    @Override
    void track(String cookie) throws IOException {
      assertThat(visit(cookie + "; DENY=1")).isEqualTo("none");
    }

    @Override
    Closeable startTrackedRequest(String cookie) throws IOException {
      SocketChannel client =
          SocketChannel.open(
              UnixDomainSocketAddress.of(haproxy.adminSocket().resolveSibling("clients.sock")));
      client.write(
          StandardCharsets.US_ASCII.encode(
              "POST / HTTP/1.0\r\nContent-Length: 1\r\nCookie: SID="
                  + cookie
                  + "; DENY=1\r\n\r\n"));
      return client;
    }

    @Override
    void startWithEndlessRequest() throws IOException {
      Path server = haproxy.adminSocket().resolveSibling("silent.sock");
      Path frontend = server.resolveSibling("endless.sock");
      connections.add(
          ServerSocketChannel.open(StandardProtocolFamily.UNIX)
              .bind(UnixDomainSocketAddress.of(server)));
      haproxy
          .configure(
"""
frontend endless
  bind unix@%s
  default_backend shop
backend shop
  timeout server 1m
  stick-table type string size 1000 peers ssyncd
  stick on path
  server a unix@%s
"""
                  .formatted(frontend, server))
          .start();
      SocketChannel client = SocketChannel.open(UnixDomainSocketAddress.of(frontend));
      connections.add(client);
      client.write(StandardCharsets.US_ASCII.encode("GET / HTTP/1.0\r\n\r\n"));
    }

    @Override
    void stop() {
      haproxy.close();
    }
  }
}
