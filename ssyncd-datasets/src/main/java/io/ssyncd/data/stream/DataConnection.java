package io.ssyncd.data.stream;

import io.ssyncd.data.DatasetException;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.time.Duration;
import java.util.Objects;
import java.util.function.UnaryOperator;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A connection on the data port, which carries one request and its response at a time.
 *
 * <ul>
 *   <li>A request is a length (i32) followed by that many bytes.
 *   <li>A response is a sequence of chunks, each a length (i32, at most 64 KiB) followed by that
 *       many bytes. An empty chunk is a keep-alive.
 *   <li>A successful response ends with -1 (i32) and the total length (i64). A failed response ends
 *       with -2 (i32), a flag (u8) that marks a refusal, and the error message.
 * </ul>
 */
final class DataConnection {
  /**
   * The read timeout for the handshake and for short requests. A busy server sends keep-alives
   * within this time.
   */
  static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(5);

  /** The maximum time without data during a transfer stream or between two requests. */
  static final Duration IDLE_TIMEOUT = Duration.ofSeconds(60);

  /** The service of a connection that has carried no request yet. */
  static final int NO_SERVICE = -1;

  static final int MAX_CHUNK_BYTES = 64 * 1024;

  private static final Logger log = LoggerFactory.getLogger(DataConnection.class);

  private static final int END = -1;
  private static final int FAILED = -2;

  private final Socket tcpSocket;
  private final DataInputStream in;
  private final DataOutputStream out;
  private final String member;
  private volatile long lastActivityNanos = System.nanoTime();
  private volatile int service = NO_SERVICE;

  /** The current chunk of a response. Only a client allocates it. */
  private byte[] chunk = new byte[0];

  DataConnection(Socket tcpSocket, SSLSocket socket, String member) throws IOException {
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

  /** Returns the service of the last request that the server received. */
  int service() {
    return service;
  }

  static int serviceOf(byte[] request) {
    return request.length == 0 ? 0 : request[0] & 0xff;
  }

  /**
   * Sends a request and returns its response. The stream ends only if the response is complete, and
   * the connection can then carry the next request.
   *
   * @param explain converts a failure of the connection into the exception for the caller
   */
  InputStream sendRequest(byte[] request, Duration readTimeout, UnaryOperator<IOException> explain)
      throws IOException {
    try {
      tcpSocket.setSoTimeout((int) readTimeout.toMillis());
      writeChunk(request, 0, request.length);
    } catch (IOException e) {
      throw explain.apply(e);
    }
    return new IncomingResponse(explain);
  }

  /** Serves requests until the peer disconnects, which causes an {@link java.io.EOFException}. */
  void serveRequestsUntilDisconnected(DataPort.Handler handler) throws IOException {
    tcpSocket.setSoTimeout((int) IDLE_TIMEOUT.toMillis());
    while (true) {
      byte[] request = new byte[requireValidChunkLength(in.readInt())];
      in.readFully(request);
      lastActivityNanos = System.nanoTime();
      service = serviceOf(request);
      OutgoingResponse response = new OutgoingResponse();
      try {
        handler.handle(member, request, response);
        out.writeInt(END);
        out.writeLong(response.length);
      } catch (IOException e) {
        writeFailure(
            DatasetException.reasonOf(e) == DatasetException.FailureReason.REFUSED,
            String.valueOf(e.getMessage()));
      } catch (RuntimeException e) {
        log.error("A request from {} on data.port failed unexpectedly.", member, e);
        writeFailure(/* refused= */ false, "internal error; see the log of that member");
      }
      out.flush();
    }
  }

  private void writeFailure(boolean refused, String message) throws IOException {
    out.writeInt(FAILED);
    out.writeBoolean(refused);
    out.writeUTF(message);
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
          "the data stream has a chunk with an invalid length of " + length + " bytes");
    }
    return length;
  }

  private final class IncomingResponse extends InputStream {
    private final UnaryOperator<IOException> explain;
    private int position;
    private int limit;
    private long length;
    private boolean complete;

    /** Thrown by every later read, because the position in the stream is lost. */
    private @Nullable IOException failure;

    IncomingResponse(UnaryOperator<IOException> explain) {
      this.explain = explain;
    }

    @Override
    public int read() throws IOException {
      return fill() ? chunk[position++] & 0xff : -1;
    }

    @Override
    public int read(byte[] into, int offset, int count) throws IOException {
      Objects.checkFromIndexSize(offset, count, into.length);
      if (count > 0 && !fill()) {
        return -1;
      }
      int copied = Math.min(count, available());
      System.arraycopy(chunk, position, into, offset, copied);
      position += copied;
      return copied;
    }

    @Override
    public int available() {
      return limit - position;
    }

    /** Waits for data, and returns false at the end of the response. */
    private boolean fill() throws IOException {
      while (position == limit && !complete) {
        if (failure != null) {
          throw failure;
        }
        try {
          readChunk();
        } catch (IOException e) {
          failure = explain.apply(e);
        }
      }
      return !complete;
    }

    private void readChunk() throws IOException {
      int size = in.readInt();
      if (size == FAILED) {
        throw new DatasetException(
            in.readBoolean()
                ? DatasetException.FailureReason.REFUSED
                : DatasetException.FailureReason.FAILED,
            member + ": " + in.readUTF());
      }
      if (size == END) {
        if (in.readLong() != length) {
          throw new IOException("the response from " + member + " is incomplete");
        }
        complete = true;
        lastActivityNanos = System.nanoTime();
        return;
      }
      if (requireValidChunkLength(size) > chunk.length) {
        chunk = new byte[MAX_CHUNK_BYTES];
      }
      in.readFully(chunk, 0, size);
      position = 0;
      limit = size;
      length += size;
    }
  }

  private final class OutgoingResponse extends OutputStream {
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
