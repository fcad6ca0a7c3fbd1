package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.io.ErrorText;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One control socket connection, which reads a request and writes the response lines. Confined to
 * one thread, except for {@link #waitedLongerThan}, {@link #leave} and {@link #close}.
 */
final class ControlConnection implements Reply, AutoCloseable {
  /** Items are sent in chunks of about this size. */
  private static final int CHUNK_BYTES = 32 * 1024;

  /** The number of bytes that {@link #isEnough} reads and discards per call. */
  private static final int ENOUGH_BYTES = 64;

  private static final Logger log = LoggerFactory.getLogger(ControlConnection.class);

  private final SocketChannel channel;
  private final Role role;
  private final ObjectMapper json;
  private final ByteArrayOutputStream pending = new ByteArrayOutputStream(CHUNK_BYTES);

  /**
   * The {@link System#nanoTime()} at which the current blocking read or write began, or 0 if none
   * is in progress.
   */
  private volatile long waitingSince;

  /** The bytes that were read together with the request line but follow its newline. */
  private ByteBuffer behind = ByteBuffer.allocate(0);

  /** True until the request line has been read. */
  private volatile boolean asking = true;

  /** Stops a long-lived streaming response. Null if the response is not long-lived. */
  private volatile @Nullable Runnable end;

  private volatile boolean leaves;

  ControlConnection(SocketChannel channel, Role role, ObjectMapper json) {
    this.channel = channel;
    this.role = role;
    this.json = json;
  }

  /**
   * Reads the request line without its newline. Returns empty if the client disconnected, or if the
   * request was too long and an error was sent.
   */
  Optional<byte[]> readRequest(int most) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(most);
    beginClientWait();
    try {
      while (buffer.hasRemaining()) {
        int before = buffer.position();
        if (channel.read(buffer) < 0) {
          return Optional.empty();
        }
        for (int i = before; i < buffer.position(); i++) {
          if (buffer.get(i) == '\n') {
            byte[] line = new byte[i];
            buffer.get(0, line);
            behind = buffer.flip().position(i + 1).slice();
            return Optional.of(line);
          }
        }
      }
    } finally {
      endClientWait();
      asking = false;
    }
    error(Exit.USAGE, "the request exceeds the limit of " + most + " bytes");
    return Optional.empty();
  }

  @Override
  public InputStream body() {
    return new Body();
  }

  @Override
  public Access access() throws IOException {
    return Access.of(channel, role);
  }

  @Override
  public void lasts(Runnable toEnd) {
    end = toEnd;
  }

  /** Returns whether this connection can be evicted to admit a newer client. */
  boolean canLeave() {
    return end != null && !leaves;
  }

  /**
   * Returns whether this connection was evicted. An evicted connection stays open only until its
   * client has been notified.
   */
  boolean leaves() {
    return leaves;
  }

  /**
   * Stops the response to free a connection slot. The response must have been marked with {@link
   * #lasts}.
   */
  void leave() {
    leaves = true;
    Objects.requireNonNull(end).run();
  }

  @Override
  public boolean isEnough() throws IOException {
    if (behind.hasRemaining()) {
      return true;
    }
    channel.configureBlocking(false);
    try {
      return channel.read(ByteBuffer.allocate(ENOUGH_BYTES)) > 0;
    } finally {
      channel.configureBlocking(true);
    }
  }

  /**
   * Reads the bytes that follow the request line. A client that stalls for too long is
   * disconnected.
   */
  private final class Body extends InputStream {
    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] to, int offset, int length) throws IOException {
      if (behind.hasRemaining()) {
        int part = Math.min(length, behind.remaining());
        behind.get(to, offset, part);
        return part;
      }
      beginClientWait();
      try {
        return channel.read(ByteBuffer.wrap(to, offset, length));
      } finally {
        endClientWait();
      }
    }
  }

  @Override
  public void item(JsonNode item) throws IOException {
    line(json.createObjectNode().set("item", item));
    if (pending.size() >= CHUNK_BYTES) {
      flush();
    }
  }

  @Override
  public void result(int exit, JsonNode result) throws IOException {
    ObjectNode last = json.createObjectNode();
    last.put("exit", exit);
    last.set("result", result);
    line(last);
    flush();
  }

  @Override
  public void error(int exit, String error) throws IOException {
    line(json.createObjectNode().put("exit", exit).put("error", error));
    flush();
  }

  private void line(JsonNode node) throws IOException {
    pending.write(json.writeValueAsString(node).getBytes(StandardCharsets.UTF_8));
    pending.write('\n');
  }

  @Override
  public void flush() throws IOException {
    ByteBuffer out = ByteBuffer.wrap(pending.toByteArray());
    pending.reset();
    try {
      while (out.hasRemaining()) {
        beginClientWait();
        channel.write(out);
      }
    } finally {
      endClientWait();
    }
  }

  private void beginClientWait() {
    waitingSince = System.nanoTime() | 1; // The value 0 means that no wait is in progress.
  }

  private void endClientWait() {
    waitingSince = 0;
  }

  /**
   * Returns whether the client has taken too long to send its request, or has stalled for too long
   * afterwards.
   */
  boolean waitedLongerThan(Duration forRequest, Duration forReading) {
    Duration most = asking || leaves ? forRequest : forReading;
    long since = waitingSince;
    return since != 0 && System.nanoTime() - since > most.toNanos();
  }

  @Override
  public void close() {
    try {
      channel.close();
    } catch (IOException e) {
      log.debug("Cannot close a control connection: {}", ErrorText.of(e));
    }
  }
}
