package io.ssyncd.data.stream;

import io.ssyncd.data.DatasetException;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.time.Duration;
import javax.net.ssl.SSLSocket;

/**
 * A connection on the dataset port, which carries one request and its response at a time.
 *
 * <ul>
 *   <li>A request is a length (i32) followed by that many bytes.
 *   <li>A response is a sequence of chunks, each a length (i32, at most 64 KiB) followed by that
 *       many bytes. An empty chunk is a keep-alive.
 *   <li>A successful response ends with -1 (i32) and the total length (i64). A failed response ends
 *       with -2 (i32), a flag (u8) that marks a refusal, and the error message.
 * </ul>
 */
final class DatasetConnection {
  /**
   * The read timeout for the handshake and for short requests. A busy server sends keep-alives
   * within this time.
   */
  static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(5);

  /** The maximum time without data during a transfer stream or between two requests. */
  static final Duration IDLE_TIMEOUT = Duration.ofSeconds(60);

  private static final int MAX_CHUNK_BYTES = 64 * 1024;
  private static final int END = -1;
  private static final int FAILED = -2;

  private final Socket tcpSocket;
  private final DataInputStream in;
  private final DataOutputStream out;
  private final String member;
  private volatile long lastActivityNanos = System.nanoTime();

  /** Receives the chunks of a response. */
  interface ChunkConsumer {
    void accept(byte[] bytes, int length) throws IOException;
  }

  DatasetConnection(Socket tcpSocket, SSLSocket socket, String member) throws IOException {
    this.tcpSocket = tcpSocket;
    this.in = new DataInputStream(socket.getInputStream());
    this.out =
        new DataOutputStream(
            new BufferedOutputStream(socket.getOutputStream(), MAX_CHUNK_BYTES + Integer.BYTES));
    this.member = member;
  }

  String peerMemberName() {
    return member;
  }

  /**
   * Returns the underlying TCP socket. Closing it aborts the connection immediately, whereas
   * closing the TLS socket would wait for a blocked writer.
   */
  Socket tcpSocket() {
    return tcpSocket;
  }

  boolean isIdleFor(Duration duration) {
    return System.nanoTime() - lastActivityNanos > duration.toNanos();
  }

  void sendRequest(byte[] request, Duration readTimeout, ChunkConsumer responseConsumer)
      throws IOException {
    tcpSocket.setSoTimeout((int) readTimeout.toMillis());
    writeChunk(request, 0, request.length);
    byte[] bytes = new byte[MAX_CHUNK_BYTES];
    long all = 0;
    for (int length = in.readInt(); length != END; length = in.readInt()) {
      if (length == FAILED) {
        boolean refused = in.readBoolean();
        throw new DatasetException(
            refused
                ? DatasetException.FailureReason.REFUSED
                : DatasetException.FailureReason.FAILED,
            member + ": " + in.readUTF());
      }
      in.readFully(bytes, 0, requireValidChunkLength(length));
      responseConsumer.accept(bytes, length);
      all += length;
    }
    if (in.readLong() != all) {
      throw new IOException("the response from " + member + " is incomplete");
    }
    lastActivityNanos = System.nanoTime();
  }

  /** Serves requests until the peer disconnects, which causes an {@link java.io.EOFException}. */
  void serveRequestsUntilDisconnected(DatasetStreamServer.Handler handler) throws IOException {
    tcpSocket.setSoTimeout((int) IDLE_TIMEOUT.toMillis());
    while (true) {
      byte[] request = new byte[requireValidChunkLength(in.readInt())];
      in.readFully(request);
      lastActivityNanos = System.nanoTime();
      ResponseStream response = new ResponseStream();
      try {
        handler.handle(member, request, response);
        out.writeInt(END);
        out.writeLong(response.length);
      } catch (IOException e) {
        out.writeInt(FAILED);
        out.writeBoolean(DatasetException.reasonOf(e) == DatasetException.FailureReason.REFUSED);
        out.writeUTF(String.valueOf(e.getMessage()));
      }
      out.flush();
    }
  }

  private void writeChunk(byte[] bytes, int offset, int length) throws IOException {
    out.writeInt(requireValidChunkLength(length));
    out.write(bytes, offset, length);
    out.flush();
    lastActivityNanos = System.nanoTime();
  }

  private static int requireValidChunkLength(int length) throws IOException {
    if (length < 0 || length > MAX_CHUNK_BYTES) {
      throw new IOException(
          "the dataset stream has a chunk with an invalid length of " + length + " bytes");
    }
    return length;
  }

  private final class ResponseStream extends OutputStream {
    private long length;

    @Override
    public void write(int one) throws IOException {
      write(new byte[] {(byte) one}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int from, int count) throws IOException {
      for (int done = 0; done < count; done += MAX_CHUNK_BYTES) {
        writeChunk(bytes, from + done, Math.min(MAX_CHUNK_BYTES, count - done));
      }
      length += count;
    }

    @Override
    public void flush() throws IOException {
      writeChunk(new byte[0], 0, 0);
    }
  }
}
