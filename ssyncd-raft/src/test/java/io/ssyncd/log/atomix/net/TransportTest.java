package io.ssyncd.log.atomix.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.Audience;
import io.ssyncd.log.LoopbackNetwork;
import io.ssyncd.log.atomix.codec.FlushedAppend;
import io.ssyncd.log.atomix.codec.WireFormat;
import io.ssyncd.log.atomix.server.RaftMessaging;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("raft")
class TransportTest {
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final byte[] HI = "hi".getBytes(StandardCharsets.UTF_8);

  private final Map<String, TransportIdentity.MemberEndpoint> members = new HashMap<>();
  private final List<Transport> started = new ArrayList<>();

  @BeforeEach
  void chooseAddresses() {
    LoopbackNetwork network = LoopbackNetwork.findUnused();
    members.put(
        "a", new TransportIdentity.MemberEndpoint(network.address(1), LoopbackNetwork.PORT));
    members.put(
        "b", new TransportIdentity.MemberEndpoint(network.address(2), LoopbackNetwork.PORT));
  }

  @AfterEach
  void stop() {
    started.forEach(transport -> transport.stop(SECOND));
  }

  private Transport start(String name, String cluster, NetworkFaultInjector partitionFilter)
      throws IOException {
    Transport transport =
        new Transport(
            new TransportIdentity(cluster, name, members, null, Audience.OPERATOR),
            List.of(),
            partitionFilter);
    transport.registerHandler(
        "echo",
        (from, bytes) ->
            CompletableFuture.completedFuture(
                (from + ":" + new String(bytes, StandardCharsets.UTF_8))
                    .getBytes(StandardCharsets.UTF_8)));
    transport.start();
    started.add(transport);
    return transport;
  }

  private Transport start(String name) throws IOException {
    return start(name, "test", NetworkFaultInjector.ALLOW_ALL);
  }

  private static String echo(Transport from, String to) throws Exception {
    return new String(
        from.sendRequest(to, "echo", HI, SECOND).get(5, TimeUnit.SECONDS), StandardCharsets.UTF_8);
  }

  private static boolean isEchoSuccessful(Transport from, String to) {
    try {
      echo(from, to);
      return true;
    } catch (Exception e) {
      return false;
    }
  }

  private Socket connect(String to) throws IOException {
    TransportIdentity.MemberEndpoint where = members.get(to);
    // Connect from a member's IP address, because other addresses are rejected.
    InetAddress from = InetAddress.getByName(members.get("a").host());
    return new Socket(InetAddress.getByName(where.host()), where.port(), from, 0);
  }

  private static int readAll(Socket socket) throws IOException {
    socket.setSoTimeout(10_000);
    return socket.getInputStream().readAllBytes().length;
  }

  @Test
  void membersExchangeRequestsInBothDirections() throws Exception {
    Transport a = start("a");
    Transport b = start("b");
    assertThat(echo(a, "b")).isEqualTo("a:hi");
    assertThat(echo(b, "a")).isEqualTo("b:hi");
  }

  @Test
  void flushOfAMembersFormerProcessNoLongerCounts() throws Exception {
    Transport former = start("a");
    Serializer wire = WireFormat.serializer();
    List<Boolean> flushed = new CopyOnWriteArrayList<>();
    new RaftMessaging(start("b"), () -> SECOND)
        .<Object, byte[]>subscribe(
            "append",
            wire::decode,
            request -> {
              flushed.add(request instanceof FlushedAppend.Request);
              return CompletableFuture.completedFuture(HI);
            },
            Function.<byte[]>identity())
        .join();
    byte[] request =
        wire.encode(
            new FlushedAppend.Request(new AppendRequest(1, "a", 1, 1, new ArrayList<>(), 1)));
    members.put(
        "a",
        new TransportIdentity.MemberEndpoint(members.get("a").host(), LoopbackNetwork.PORT + 1));
    Transport restarted = start("a");

    for (Transport sender : List.of(former, restarted, former, restarted)) {
      sender.sendRequest("b", "append", request, EchoTransports.TIMEOUT).join();
    }

    assertThat(flushed).containsExactly(true, true, false, true);
  }

  @Test
  void requestFailsIfRemoteHandlerFailsOrIsMissing() throws Exception {
    Transport a = start("a");
    Transport b = start("b");
    b.registerHandler(
        "boom", (from, bytes) -> CompletableFuture.failedFuture(new IOException("broken")));
    assertThatThrownBy(() -> a.sendRequest("b", "boom", HI, SECOND).get(5, TimeUnit.SECONDS))
        .hasMessageContaining("broken");
    assertThatThrownBy(() -> a.sendRequest("b", "nothing", HI, SECOND).get(5, TimeUnit.SECONDS))
        .hasCauseInstanceOf(IllegalStateException.class)
        .hasMessageContainingAll("accept", "nothing");
    assertThat(echo(a, "b")).isEqualTo("a:hi");
  }

  @Test
  void failsFastWhilePeerIsDownAndConnectsOnceItStarts() throws Exception {
    Transport a = start("a");
    assertThatThrownBy(() -> a.sendRequest("b", "echo", HI, SECOND).get(5, TimeUnit.SECONDS))
        .hasCauseInstanceOf(ConnectException.class);
    start("b");
    await().atMost(Duration.ofSeconds(5)).until(() -> isEchoSuccessful(a, "b"));
  }

  @Test
  void reconnectsToRestartedMember() throws Exception {
    Transport a = start("a");
    Transport b = start("b");
    echo(a, "b");
    b.stop(SECOND);
    assertThat(isEchoSuccessful(a, "b")).isFalse();
    start("b");
    await().atMost(Duration.ofSeconds(5)).until(() -> isEchoSuccessful(a, "b"));
  }

  @Test
  void retriesConnectionAfterHandshakeTimeout() throws Exception {
    Transport a = start("a");
    TransportIdentity.MemberEndpoint where = members.get("b");
    try (ServerSocket mute =
        new ServerSocket(where.port(), 50, InetAddress.getByName(where.host()))) {
      assertThat(mute.isBound()).isTrue();
      assertThatThrownBy(
              () -> a.sendRequest("b", "echo", HI, Duration.ofSeconds(10)).get(8, TimeUnit.SECONDS))
          .hasCauseInstanceOf(ConnectException.class)
          .hasMessageContainingAll("respond", "handshake");
    }
    start("b");
    await().atMost(Duration.ofSeconds(10)).until(() -> isEchoSuccessful(a, "b"));
  }

  @Test
  void replacesConnectionAfterRequestTimeout() throws Exception {
    AtomicBoolean cut = new AtomicBoolean();
    Transport a = start("a", "test", (from, to) -> !cut.get());
    start("b");
    echo(a, "b");
    cut.set(true);
    assertThatThrownBy(() -> a.sendRequest("b", "echo", HI, SECOND).get(5, TimeUnit.SECONDS))
        .hasCauseInstanceOf(TimeoutException.class);
    cut.set(false);
    await().atMost(Duration.ofSeconds(5)).until(() -> isEchoSuccessful(a, "b"));
    assertThat(a.counters().snapshot())
        .containsEntry("timeouts", 1L)
        .hasEntrySatisfying("connects", count -> assertThat(count).isEqualTo(2));
  }

  @Test
  void rejectsPeerWithDifferentClusterName() throws Exception {
    Transport a = start("a", "elsewhere", NetworkFaultInjector.ALLOW_ALL);
    Transport b = start("b");
    assertThatThrownBy(() -> a.sendRequest("b", "echo", HI, SECOND).get(5, TimeUnit.SECONDS))
        .hasMessageMatching(".*cluster test\\b.*\\belsewhere\\b.*");
    assertThat(b.counters().snapshot()).containsEntry("strangers", 1L);
  }

  @Test
  void aMemberThatIsNotConfiguredIsRefused() throws Exception {
    start("b");
    members.put("c", members.get("a"));
    Transport c = start("c");
    assertThatThrownBy(() -> c.sendRequest("b", "echo", HI, SECOND).get(5, TimeUnit.SECONDS))
        .hasMessageContaining("c is not a member");
  }

  @Test
  void requestFailsIfAddressBelongsToDifferentMember() throws Exception {
    start("b");
    members.put("c", members.get("b"));
    Transport a = start("a");
    assertThatThrownBy(() -> a.sendRequest("c", "echo", HI, SECOND).get(5, TimeUnit.SECONDS))
        .hasMessageContaining("is b, not c");
  }

  @Test
  void rejectsPeerThatUsesTheLocalMemberName() throws Exception {
    start("b");
    try (Socket socket = connect("b")) {
      new DataOutputStream(socket.getOutputStream()).write(encodeHandshake("test", "b", "b"));
      assertThat(readAll(socket)).isPositive();
    }
  }

  private static byte[] encodeHandshake(String cluster, String from, String to) {
    var buffer =
        new HandshakeRequest(cluster, from, to)
            .encode(io.netty.buffer.UnpooledByteBufAllocator.DEFAULT);
    byte[] bytes = new byte[buffer.readableBytes()];
    buffer.readBytes(bytes);
    buffer.release();
    return bytes;
  }

  @Test
  void closesConnectionThatSendsGarbageOrOversizedLength() throws Exception {
    Transport b = start("b");
    byte[][] hostile = {
      {(byte) 0xff, (byte) 0xff, 1, 2, 3},
      {0, 10, 'G', 'E', 'T', ' ', '/', ' ', 'H', 'T', 'T', 'P'},
      {0, 0},
      {0, 5, 0x73, 0x73, 0x79, 0x64, 9},
    };
    for (byte[] bytes : hostile) {
      try (Socket socket = connect("b")) {
        socket.getOutputStream().write(bytes);
        assertThat(readAll(socket)).isZero();
      }
    }
    try (Socket socket = connect("b")) {
      socket.getOutputStream().write(encodeHandshake("test", "a", "b"));
      DataInputStream in = new DataInputStream(socket.getInputStream());
      assertThat(in.readNBytes(in.readUnsignedShort())[5]).isZero();
      // After a successful handshake, send a frame header that claims 2 GB.
      socket.getOutputStream().write(new byte[] {0x7f, -1, -1, -1, 1, 2, 3});
      assertThat(readAll(socket)).isZero();
    }
    assertThat(b.counters().snapshot())
        .containsEntry("strangers", 4L)
        .containsEntry("bad_frames", 1L);
    assertThat(echo(start("a"), "b")).isEqualTo("a:hi");
  }

  @Test
  void closesConnectionThatSendsNoHandshake() throws Exception {
    start("b");
    try (Socket socket = connect("b")) {
      assertThat(readAll(socket)).isZero();
    }
  }

  @Test
  void aMessageThatIsTooLargeIsNotSent() throws Exception {
    Transport a = start("a");
    start("b");
    assertThatThrownBy(
            () ->
                a.sendRequest("b", "echo", new byte[TransportFrame.MAX_BYTES], SECOND)
                    .get(5, TimeUnit.SECONDS))
        .hasCauseInstanceOf(IllegalArgumentException.class);
    byte[] large = new byte[TransportFrame.MAX_BYTES - 100];
    assertThat(a.sendRequest("b", "echo", large, SECOND).get(5, TimeUnit.SECONDS))
        .hasSize(large.length + 2);
  }

  @Test
  void limitsPendingRequests() throws Exception {
    Transport a = start("a");
    Transport b = start("b");
    b.registerHandler("never", (from, bytes) -> new CompletableFuture<>());
    List<CompletableFuture<byte[]>> all = new ArrayList<>();
    for (int i = 0; i < OutboundConnection.MAX_PENDING; i++) {
      all.add(a.sendRequest("b", "never", HI, Duration.ofSeconds(30)));
    }
    assertThatThrownBy(() -> a.sendRequest("b", "echo", HI, SECOND).get(1, TimeUnit.SECONDS))
        .hasMessageContaining("request queue");
    assertThat(all).noneMatch(CompletableFuture::isDone);
    assertThat(a.counters().snapshot()).containsEntry("full_links", 1L);
  }

  @Test
  void peerCanConnectDespiteManyIdleConnections() throws Exception {
    Transport b = start("b");
    Transport a = start("a");
    List<Socket> open = new ArrayList<>();
    try {
      for (int i = 0; i < 1000; i++) {
        open.add(connect("b"));
      }
      assertThat(echo(a, "b")).isEqualTo("a:hi");
      await()
          .atMost(Duration.ofSeconds(10))
          .until(
              () ->
                  b.counters().snapshot().get("too_many_connections")
                      >= 1000 - InboundConnectionLimiter.MAX_UNAUTHENTICATED_PER_STAGE);
    } finally {
      for (Socket socket : open) {
        socket.close();
      }
    }
  }

  @Test
  void limitsConnectionsPerMember() throws Exception {
    Transport b = start("b");
    List<Socket> open = new ArrayList<>();
    for (int i = 0; i < InboundConnectionLimiter.MAX_PER_MEMBER + 1; i++) {
      Socket socket = connect("b");
      open.add(socket);
      socket.getOutputStream().write(encodeHandshake("test", "a", "b"));
      DataInputStream in = new DataInputStream(socket.getInputStream());
      assertThat(in.readNBytes(in.readUnsignedShort())[5]).isZero();
    }
    assertThat(readAll(open.get(0))).isZero();
    assertThat(b.counters().snapshot()).containsEntry("too_many_connections", 1L);
    for (Socket socket : open) {
      socket.close();
    }
  }

  @Test
  void plainTextServerTellsTlsClientAboutTlsMismatch() throws Exception {
    Transport b = start("b");
    try (Socket socket = connect("b")) {
      socket.getOutputStream().write(new byte[] {0x16, 3, 1, 2, 0, 1, 0, 1, (byte) 0xfc, 3, 3});
      DataInputStream in = new DataInputStream(socket.getInputStream());
      assertThat(new String(in.readNBytes(in.readUnsignedShort()), StandardCharsets.UTF_8))
          .containsSubsequence("plain text", "TLS", "cluster.tls");
      assertThat(readAll(socket)).isZero();
    }
    assertThat(b.counters().snapshot()).containsEntry("mixed_transports", 1L);
  }

  @Test
  void startFailsWhenPortIsInUse() throws Exception {
    TransportIdentity.MemberEndpoint where = members.get("b");
    try (ServerSocket taken =
        new ServerSocket(where.port(), 1, InetAddress.getByName(where.host()))) {
      assertThat(taken.isBound()).isTrue();
      assertThatIOException().isThrownBy(() -> start("b"));
    }
    start("b");
  }

  @Test
  void rejectsAndCountsConnectionFromDisallowedAddress() throws Exception {
    Transport here = start("a");
    members.put("c", new TransportIdentity.MemberEndpoint("127.0.0.3", members.get("b").port()));
    Transport nonMember =
        new Transport(
            new TransportIdentity("test", "c", members, null, Audience.OPERATOR),
            List.of(),
            NetworkFaultInjector.ALLOW_ALL);
    started.add(nonMember);
    await().atMost(SECOND.multipliedBy(10)).until(() -> !isEchoSuccessful(nonMember, "a"));
    await()
        .atMost(SECOND.multipliedBy(10))
        .until(() -> nonMember.membershipRejectionReason() != null);
    assertThat(nonMember.membershipRejectionReason())
        .contains("127.0.0.3")
        .contains("cluster.allow");
    assertThat(here.counters().snapshot().get("not_allowed")).isPositive();
  }

  @Test
  void rejectsNonMemberEvenFromAnAllowedAddress() throws Exception {
    Transport here =
        new Transport(
            new TransportIdentity("test", "a", members, null, Audience.OPERATOR),
            List.of(io.ssyncd.log.AddressRange.parse("127.0.0.0/30")),
            NetworkFaultInjector.ALLOW_ALL);
    here.registerHandler("echo", (from, bytes) -> CompletableFuture.completedFuture(bytes));
    here.start();
    started.add(here);
    members.put("c", new TransportIdentity.MemberEndpoint("127.0.0.3", members.get("b").port()));
    Transport nonMember =
        new Transport(
            new TransportIdentity("test", "c", members, null, Audience.OPERATOR),
            List.of(),
            NetworkFaultInjector.ALLOW_ALL);
    started.add(nonMember);
    await().atMost(SECOND.multipliedBy(10)).until(() -> !isEchoSuccessful(nonMember, "a"));
    await()
        .atMost(SECOND.multipliedBy(10))
        .until(() -> nonMember.membershipRejectionReason() != null);
    assertThat(nonMember.membershipRejectionReason()).contains("c is not a member");
    here.setMembers(members);
    await().atMost(SECOND.multipliedBy(10)).until(() -> isEchoSuccessful(nonMember, "a"));
    assertThat(nonMember.membershipRejectionReason()).isNull();
    // Removing member c makes its requests fail again.
    members.remove("c");
    here.setMembers(members);
    await().atMost(SECOND.multipliedBy(10)).until(() -> !isEchoSuccessful(nonMember, "a"));
  }

  @Test
  void dropsOneWayMessagesThatAStalledPeerDoesNotRead() throws Exception {
    Transport a = start("a");
    Transport b = start("b");
    CompletableFuture<Void> resumed = new CompletableFuture<>();
    List<Integer> received = new CopyOnWriteArrayList<>();
    b.registerHandler(
        "message",
        (from, bytes) -> {
          resumed.join();
          received.add(ByteBuffer.wrap(bytes).getInt());
          throw new IllegalStateException("a failing handler does not close the connection");
        });
    assertThat(echo(a, "b")).isEqualTo("a:hi");

    int sent = 0;
    try {
      while (a.counters().droppedMessages.sum() == 0 && sent < 10_000) {
        a.sendOneWay("b", "message", ByteBuffer.allocate(8000).putInt(sent++).array());
      }
    } finally {
      resumed.complete(null);
    }

    assertThat(a.counters().droppedMessages.sum()).isEqualTo(1);
    assertThat(a.sendRequest("b", "echo", HI, Duration.ofSeconds(30)).get()).isNotEmpty();
    assertThat(received).isEqualTo(IntStream.range(0, sent - 1).boxed().toList());
    assertThat(a.counters().connects.sum()).isEqualTo(1);
  }
}
