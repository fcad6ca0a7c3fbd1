package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.SharedKey;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Sends one join request over a short-lived connection, before this host runs its own Raft log. See
 * {@link JoinService} for the server side. A call blocks for at most a few seconds.
 */
public final class ClusterJoinClient {
  private static final int CONNECT_TIMEOUT_MILLIS = 1000;
  private static final int READ_TIMEOUT_MILLIS = 3000;
  private static final ByteBufAllocator ALLOCATOR = UnpooledByteBufAllocator.DEFAULT;

  private ClusterJoinClient() {}

  /**
   * Sends a join request and waits for the response.
   *
   * @param joiningMemberName this host's name
   * @param sourceAddress this host's source address
   * @param memberAddress the address of a running member
   * @param key the shared key that both hosts must have, if any
   * @param request the encoded join request
   * @return the encoded response
   * @throws IOException if the peer is unreachable, rejects the connection or fails authentication;
   *     the message is suitable for an operator
   */
  public static byte[] sendJoinRequest(
      String joiningMemberName,
      InetAddress sourceAddress,
      InetSocketAddress memberAddress,
      Optional<SharedKey> key,
      byte[] request)
      throws IOException {
    try (Socket socket = new Socket()) {
      socket.setSoTimeout(READ_TIMEOUT_MILLIS);
      if (!sourceAddress.isAnyLocalAddress()) {
        socket.bind(new InetSocketAddress(sourceAddress, 0));
      }
      socket.connect(memberAddress, CONNECT_TIMEOUT_MILLIS);
      DataInputStream in = new DataInputStream(socket.getInputStream());
      OutputStream out = socket.getOutputStream();
      performHandshake(HandshakeRequest.forJoinRequest(joiningMemberName), key, in, out);
      send(out, TransportFrame.request(1, JoinService.SUBJECT, request).encode(ALLOCATOR));
      return readResponse(in);
    } catch (SocketTimeoutException e) {
      throw new IOException(
          formatAddress(memberAddress) + " did not respond before the timeout", e);
    } catch (EOFException e) {
      throw new IOException(formatAddress(memberAddress) + " closed the connection", e);
    } catch (IllegalArgumentException e) {
      throw new IOException(
          formatAddress(memberAddress) + " sent an invalid response: " + e.getMessage(), e);
    } catch (IOException e) {
      throw new IOException(formatAddress(memberAddress) + ": " + e.getMessage(), e);
    }
  }

  private static void performHandshake(
      HandshakeRequest handshake, Optional<SharedKey> key, DataInputStream in, OutputStream out)
      throws IOException {
    KeyExchange.ClientSide exchange =
        key.map(shared -> new KeyExchange.ClientSide(shared, handshake)).orElse(null);
    send(out, exchange == null ? handshake.encode(ALLOCATOR) : exchange.encodeHello(ALLOCATOR));
    ByteBuf response = readHandshakeMessage(in);
    while (exchange != null && KeyExchange.isKeyExchangeMessage(response)) {
      @Nullable ByteBuf next = exchange.handleResponse(response, ALLOCATOR);
      if (next != null) {
        send(out, next);
      }
      response = readHandshakeMessage(in);
    }
    HandshakeResponse handshakeResponse = HandshakeResponse.decode(response);
    if (!handshakeResponse.isAccepted()) {
      throw new IOException("the peer refused the connection: " + handshakeResponse.text());
    }
    if (exchange != null && !exchange.isPeerAuthenticated()) {
      throw new IOException("the peer did not prove that it has the shared key; check --key-file");
    }
  }

  private static byte[] readResponse(DataInputStream in) throws IOException {
    int length = in.readInt();
    if (length < 0 || length > TransportFrame.MAX_BYTES) {
      throw new IOException("the peer's response has an invalid length of " + length + " bytes");
    }
    TransportFrame frame = TransportFrame.decode(ByteBuffer.wrap(in.readNBytes(length)));
    if (frame.frameType() != TransportFrame.RESPONSE) {
      throw new IOException(
          "the peer could not handle the join request: "
              + new String(frame.payload(), StandardCharsets.UTF_8));
    }
    return frame.payload();
  }

  private static ByteBuf readHandshakeMessage(DataInputStream in) throws IOException {
    int length = in.readUnsignedShort();
    if (length > HandshakeRequest.MAX_BYTES) {
      throw new IOException("the peer's handshake has an invalid length of " + length + " bytes");
    }
    byte[] bytes = new byte[length];
    in.readFully(bytes);
    return Unpooled.wrappedBuffer(bytes);
  }

  private static void send(OutputStream out, ByteBuf bytes) throws IOException {
    bytes.readBytes(out, bytes.readableBytes());
    out.flush();
  }

  private static String formatAddress(InetSocketAddress address) {
    return new LogConfig.MemberAddress(address.getHostString(), address.getPort()).text();
  }
}
