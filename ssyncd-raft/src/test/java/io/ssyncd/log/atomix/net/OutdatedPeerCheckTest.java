package io.ssyncd.log.atomix.net;

import static io.ssyncd.log.atomix.net.EchoTransports.awaitFailure;
import static io.ssyncd.log.atomix.net.EchoTransports.echo;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.ssyncd.log.Audience;
import io.ssyncd.log.LogWarning;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/** Member b connects to member a, which imitates a release that reports no protocol level. */
class OutdatedPeerCheckTest {
  private static final ByteBufAllocator HEAP = new UnpooledByteBufAllocator(false);
  private static final Set<String> BEFORE_130 = Set.of("ssyncd-meet", "echo");

  private final EchoTransports fixture = new EchoTransports();
  private final List<String> received = new CopyOnWriteArrayList<>();
  private volatile Predicate<String> serves = BEFORE_130::contains;
  private ServerSocket listener;
  private Transport b;

  @BeforeEach
  void start() throws IOException {
    TransportIdentity.MemberEndpoint a = fixture.members.get("a");
    listener = new ServerSocket(a.port(), 8, InetAddress.getByName(a.host()));
    new Thread(this::serve).start();
    b =
        fixture.startWithEchoHandler(
            new Transport(
                new TransportIdentity("c", "b", fixture.members, null, Audience.OPERATOR),
                List.of(),
                NetworkFaultInjector.ALLOW_ALL));
  }

  @AfterEach
  void stop() throws IOException {
    listener.close();
    fixture.close();
  }

  @Test
  void usesAPeerThatServesProgressMarks() throws Exception {
    serves = subject -> true;
    assertThat(echo(b, "a")).isEqualTo("hi");
    assertThat(b.outdatedMembers()).isEmpty();
  }

  @Test
  void exchangesNothingWithAnOutdatedPeer() throws Exception {
    try (Socket earlier = fixture.connect("b")) {
      assertThat(shakeHands(earlier).isAccepted()).isTrue();
      awaitFailure(b, "a", "it runs a release before 1.3.0");

      send(earlier, TransportFrame.request(1, "echo", EchoTransports.HI));
      assertThat(earlier.getInputStream().read()).as("the end of the stream").isEqualTo(-1);
    }
    try (Socket later = fixture.connect("b")) {
      assertThat(shakeHands(later).text()).startsWith("a must be upgraded");
    }
    assertThat(received).doesNotContain("echo");
    assertThat(b.tlsAndNetworkWarnings())
        .extracting(LogWarning::code)
        .containsExactly("release-too-old");
  }

  @Test
  void acceptsThePeerAfterItsUpgrade() {
    b.connectToAll().join();
    assertThat(b.outdatedMembers()).containsExactly("a");

    serves = subject -> true;
    await().ignoreExceptions().until(() -> echo(b, "a").equals("hi"));
    assertThat(b.tlsAndNetworkWarnings()).isEmpty();
  }

  @Test
  void keepsRejectingAnOutdatedPeerThatItCannotReach() throws IOException {
    b.connectToAll().join();
    listener.close();
    awaitFailure(b, "a", "Connection refused");
    assertThat(b.outdatedMembers()).containsExactly("a");
  }

  @Test
  void doesNotMistakeAPeerThatStartsDuringTheCheck() {
    serves = subject -> received.size() > 2;
    b.connectToAll().join();
    assertThat(b.reasonNotConnected("a")).isNull();
  }

  @Test
  void doesNotMistakeAPeerThatRestartsDuringTheCheck() {
    serves = subject -> received.size() == 1 || received.size() > 3;
    b.connectToAll().join();
    assertThat(b.reasonNotConnected("a")).isNull();
  }

  @Test
  void waitsForAnOutdatedPeerThatIsStarting() {
    serves = subject -> received.size() > 6 && BEFORE_130.contains(subject);
    b.connectToAll().join();
    assertThat(b.outdatedMembers()).containsExactly("a");
  }

  private void serve() {
    while (!listener.isClosed()) {
      try (Socket socket = listener.accept()) {
        DataInputStream in = new DataInputStream(socket.getInputStream());
        in.skipNBytes(in.readUnsignedShort());
        socket
            .getOutputStream()
            .write(ByteBufUtil.getBytes(new HandshakeResponse(0, "", 0).encode(HEAP)));
        while (true) {
          TransportFrame request =
              TransportFrame.decode(ByteBuffer.wrap(in.readNBytes(in.readInt())));
          received.add(request.subject());
          send(
              socket,
              serves.test(request.subject())
                  ? TransportFrame.response(request.id(), request.payload())
                  : TransportFrame.noHandlerResponse(request.id()));
        }
      } catch (IOException e) {
        LoggerFactory.getLogger(getClass()).debug("A connection has ended.", e);
      }
    }
  }

  private static void send(Socket socket, TransportFrame frame) throws IOException {
    socket.getOutputStream().write(frame.encode().array());
  }

  private static HandshakeResponse shakeHands(Socket socket) throws IOException {
    socket
        .getOutputStream()
        .write(ByteBufUtil.getBytes(new HandshakeRequest("c", "a", "b").encode(HEAP)));
    DataInputStream in = new DataInputStream(socket.getInputStream());
    return HandshakeResponse.decode(Unpooled.wrappedBuffer(in.readNBytes(in.readUnsignedShort())));
  }
}
