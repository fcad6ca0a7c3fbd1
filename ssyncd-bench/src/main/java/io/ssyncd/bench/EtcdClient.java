package io.ssyncd.bench;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Sends concurrent requests to etcd over one connection. It implements only the necessary parts of
 * HTTP/2 and gRPC, so that it takes little CPU from etcd. Not thread-safe.
 */
final class EtcdClient implements AutoCloseable {
  private static final int DATA = 0;
  private static final int HEADERS = 1;
  private static final int RESET = 3;
  private static final int SETTINGS = 4;
  private static final int PING = 6;
  private static final int GO_AWAY = 7;
  private static final int WINDOW_UPDATE = 8;
  private static final int END_STREAM = 1;
  private static final int ACK = 1;
  private static final int END_HEADERS = 4;

  /** The initial HTTP/2 flow control window of a connection, in bytes. */
  private static final int WINDOW = 65_535;

  /** A gRPC message begins with a compression flag and its length. */
  private static final int GRPC_PREFIX_BYTES = 5;

  private static final int RESPONSE_TIMEOUT_MS = 60_000;

  private record Call(EtcdRequest request, ByteArrayOutputStream response) {}

  private final Socket socket;
  private final DataInputStream in;
  private final OutputStream out;
  private final ByteArrayOutputStream pending = new ByteArrayOutputStream();
  private final String authority;
  private final Map<String, byte[]> headersByMethod = new HashMap<>();
  private final Map<Integer, Call> callsByStream = new HashMap<>();
  private long window = WINDOW;
  private int stream = 1;

  EtcdClient(InetSocketAddress address) throws IOException {
    socket = new Socket(address.getAddress(), address.getPort());
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(RESPONSE_TIMEOUT_MS);
    in = new DataInputStream(new BufferedInputStream(socket.getInputStream(), 64 * 1024));
    out = socket.getOutputStream();
    authority = address.getHostString();
    pending.writeBytes("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
    queueFrame(SETTINGS, 0, 0, new byte[0]);
    // Enlarge the receive window to its maximum, so that all responses of a run fit without further
    // window updates.
    queueFrame(
        WINDOW_UPDATE, 0, 0, ByteBuffer.allocate(4).putInt(Integer.MAX_VALUE - WINDOW).array());
  }

  /**
   * Encodes the request headers in HPACK, using only static table indexes and literal strings
   * without Huffman coding.
   */
  private byte[] encodeHeaders(String method) {
    ByteArrayOutputStream to = new ByteArrayOutputStream();
    to.writeBytes(
        new byte[] {
          // These three bytes refer to the static table of HPACK (HTTP/2 header compression). They
          // encode ":method: POST", ":scheme: http" and the header name ":path".
          (byte) 0x83, (byte) 0x86, 0x04
        });
    writeHpackString(to, method);
    // The byte 0x01 selects the header ":authority" from the HPACK static table. The header's value
    // follows.
    to.write(0x01);
    writeHpackString(to, authority);
    to.writeBytes(
        new byte[] {
          // The bytes 0x0f 0x10 select the header "content-type" from the HPACK static table. The
          // header's value follows.
          0x0f, 0x10
        });
    writeHpackString(to, "application/grpc");
    to.write(0x00);
    writeHpackString(to, "te");
    writeHpackString(to, "trailers");
    return to.toByteArray();
  }

  private static void writeHpackString(ByteArrayOutputStream to, String text) {
    byte[] bytes = text.getBytes(StandardCharsets.US_ASCII);
    to.write(bytes.length);
    to.writeBytes(bytes);
  }

  /** Sends one request and waits for its response. */
  void call(EtcdRequest request) throws IOException {
    callRange(unused -> request, 0, 1, 1, 1);
  }

  /**
   * Sends a range of numbered requests and waits for all responses.
   *
   * @param step the difference between consecutive numbers, which lets several connections share
   *     one range
   * @param maxInFlight the maximum number of requests that await a response
   * @throws IOException if a request does not succeed
   */
  void callRange(
      IntFunction<EtcdRequest> requests, int first, int step, int endExclusive, int maxInFlight)
      throws IOException {
    int next = first;
    int inFlight = 0;
    while (next < endExclusive || inFlight > 0) {
      while (next < endExclusive && inFlight < maxInFlight && window > WINDOW / 2) {
        queueRequest(requests.apply(next));
        next += step;
        inFlight++;
      }
      // Flush only after all received data has been read, so that outgoing frames are batched.
      if (in.available() == 0) {
        pending.writeTo(out);
        pending.reset();
      }
      if (nextFrameCompletesCall()) {
        inFlight--;
      }
    }
  }

  /**
   * Sends each put when it is due, without waiting for earlier responses, and then waits for all
   * responses.
   */
  void putOnSchedule(SessionKeyGenerator keys, int count, Schedule schedule)
      throws IOException, InterruptedException {
    int sent = 0;
    int completed = 0;
    while (completed < count) {
      boolean canSend = sent < count && window > WINDOW / 2;
      if (canSend) {
        schedule.awaitDue(sent);
        queueRequest(EtcdRequest.put(keys.key(sent++)));
      }
      pending.writeTo(out);
      pending.reset();
      if (!canSend && nextFrameCompletesCall()) {
        completed++;
      }
      while (in.available() > 0) {
        if (nextFrameCompletesCall()) {
          completed++;
        }
      }
    }
  }

  private void queueRequest(EtcdRequest request) {
    byte[] body = request.body();
    ByteBuffer message = ByteBuffer.allocate(GRPC_PREFIX_BYTES + body.length);
    message.put((byte) 0).putInt(body.length).put(body);
    callsByStream.put(stream, new Call(request, new ByteArrayOutputStream()));
    queueFrame(
        HEADERS,
        END_HEADERS,
        stream,
        headersByMethod.computeIfAbsent(request.method(), this::encodeHeaders));
    queueFrame(DATA, END_STREAM, stream, message.array());
    window -= message.capacity();
    stream += 2;
  }

  private void queueFrame(int type, int flags, int streamId, byte[] payload) {
    ByteBuffer head = ByteBuffer.allocate(9);
    head.putInt(payload.length << 8 | type).put((byte) flags).putInt(streamId);
    pending.writeBytes(head.array());
    pending.writeBytes(payload);
  }

  /** Reads one HTTP/2 frame. Returns true if the frame completes a call. */
  private boolean nextFrameCompletesCall() throws IOException {
    int head = in.readInt();
    int flags = in.readUnsignedByte();
    int streamId = in.readInt();
    byte[] payload = new byte[head >>> 8];
    in.readFully(payload);
    switch (head & 0xff) {
      case DATA -> requireCall(callsByStream.get(streamId)).response().writeBytes(payload);
      case HEADERS -> {
        if ((flags & END_STREAM) != 0) {
          checkResponse(requireCall(callsByStream.remove(streamId)));
          return true;
        }
      }
      case WINDOW_UPDATE -> window += streamId == 0 ? ByteBuffer.wrap(payload).getInt() : 0;
      case SETTINGS, PING -> {
        if ((flags & ACK) == 0) {
          queueFrame(head & 0xff, ACK, 0, (head & 0xff) == PING ? payload : new byte[0]);
        }
      }
      case RESET, GO_AWAY -> throw new IOException("etcd gave up a connection or a request");
      default -> {
        // Ignore all other HTTP/2 frame types, because they do not affect requests.
      }
    }
    return false;
  }

  private static Call requireCall(@Nullable Call call) throws IOException {
    if (call == null) {
      throw new IOException("etcd responded on a stream that has no request.");
    }
    return call;
  }

  private static void checkResponse(Call call) throws IOException {
    // A successful gRPC response has a message before its trailers, and an error has none.
    ByteBuffer response = ByteBuffer.wrap(call.response().toByteArray());
    if (response.remaining() < GRPC_PREFIX_BYTES
        || !call.request().isSuccess(response.position(GRPC_PREFIX_BYTES))) {
      throw new IOException("etcd refused a request to " + call.request().method() + ".");
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
