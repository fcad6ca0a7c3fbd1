package io.ssyncd.daemon.control.socket;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.JsonText;
import io.ssyncd.cli.response.ProgressUpdate;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlClientCredentials;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.PrivateText;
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
 * one thread, except for {@link #hasTimedOut}, {@link #evictToMakeRoomForNewClient} and {@link
 * #close}.
 */
public final class ControlConnection implements ControlResponse, AutoCloseable {
  /** The number of buffered response bytes at which the buffer is sent to the client. */
  private static final int CHUNK_BYTES = 32 * 1024;

  /**
   * The size of the buffer into which {@link #hasClientAskedToStopStreaming} reads. A client asks
   * to stop a streamed response by sending arbitrary bytes, which are discarded.
   */
  private static final int STOP_SIGNAL_BUFFER_BYTES = 64;

  private static final Logger log = LoggerFactory.getLogger(ControlConnection.class);

  private final SocketChannel channel;
  private final ControlAccessRole role;
  private final ByteArrayOutputStream pending = new ByteArrayOutputStream(CHUNK_BYTES);

  /**
   * The {@link System#nanoTime()} at which the current blocking read or write began, or 0 if none
   * is in progress.
   */
  private volatile long waitingSince;

  /**
   * The start of the request body: the bytes after the request line's newline that arrived in the
   * same socket read.
   */
  private ByteBuffer bytesAfterRequest = ByteBuffer.allocate(0);

  /** True until the request line has been read. */
  private volatile boolean readingRequest = true;

  /**
   * The callback that stops a long-lived streaming response when a newer client needs the
   * connection slot. Null if the response is not long-lived.
   */
  private volatile @Nullable Runnable evictionCallback;

  private volatile boolean evicted;

  ControlConnection(SocketChannel channel, ControlAccessRole role) {
    this.channel = channel;
    this.role = role;
  }

  /**
   * Reads the request line without its newline. Returns empty if the client disconnected, or if the
   * request was too long and an error was sent.
   */
  Optional<byte[]> readRequest(int maxBytes) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(maxBytes);
    markWaitingForClient();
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
            bytesAfterRequest = buffer.flip().position(i + 1).slice();
            return Optional.of(line);
          }
        }
      }
    } finally {
      stopClientWaitTimer();
      readingRequest = false;
    }
    sendError(ExitCode.USAGE, "the request exceeds the limit of " + maxBytes + " bytes");
    return Optional.empty();
  }

  @Override
  public InputStream requestBody() {
    return new RequestBodyInputStream();
  }

  @Override
  public ControlClientCredentials clientCredentials() throws IOException {
    return ControlClientCredentials.fromSocketPeer(channel, role);
  }

  @Override
  public void allowEvictionAtConnectionLimit(Runnable onEviction) {
    evictionCallback = onEviction;
  }

  /**
   * Returns whether this connection carries an endless response, such as {@code ssyncdctl watch},
   * that the daemon may end to make room for a newer client.
   */
  boolean isEvictable() {
    return evictionCallback != null && !evicted;
  }

  /**
   * Returns whether the daemon has ended this connection's response to make room for a newer
   * client. Such a connection stays open only until its own client has been notified.
   */
  boolean wasEvicted() {
    return evicted;
  }

  /**
   * Ends this connection's streamed response to make room for a newer client. The response must
   * have been marked with {@link #allowEvictionAtConnectionLimit}.
   */
  void evictToMakeRoomForNewClient() {
    evicted = true;
    Objects.requireNonNull(evictionCallback).run();
  }

  @Override
  public boolean hasClientAskedToStopStreaming() throws IOException {
    if (bytesAfterRequest.hasRemaining()) {
      return true;
    }
    channel.configureBlocking(false);
    try {
      return channel.read(ByteBuffer.allocate(STOP_SIGNAL_BUFFER_BYTES)) > 0;
    } finally {
      channel.configureBlocking(true);
    }
  }

  /**
   * Reads the bytes that follow the request line. A client that stalls for too long is
   * disconnected.
   */
  private final class RequestBodyInputStream extends InputStream {
    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] to, int offset, int length) throws IOException {
      if (bytesAfterRequest.hasRemaining()) {
        int part = Math.min(length, bytesAfterRequest.remaining());
        bytesAfterRequest.get(to, offset, part);
        return part;
      }
      markWaitingForClient();
      try {
        return channel.read(ByteBuffer.wrap(to, offset, length));
      } finally {
        stopClientWaitTimer();
      }
    }
  }

  @Override
  public void sendItem(JsonNode item) throws IOException {
    appendJsonLineToOutputBuffer(JsonNodeFactory.instance.objectNode().set("item", item));
    if (pending.size() >= CHUNK_BYTES) {
      flush();
    }
  }

  @Override
  public void sendResult(int exit, JsonNode result) throws IOException {
    ObjectNode last = JsonNodeFactory.instance.objectNode();
    last.put("exit", exit);
    last.set("result", result);
    sendMessages(last);
  }

  @Override
  public void sendError(int exit, String error) throws IOException {
    sendMessages(JsonNodeFactory.instance.objectNode().put("exit", exit).put("error", error));
  }

  @Override
  public void sendProgress(String text) throws IOException {
    sendMessages(
        JsonNodeFactory.instance
            .objectNode()
            .set("item", ResponseJson.write(new ProgressUpdate(text))));
  }

  /** Sends a line whose messages may quote private text, such as a program's output. */
  private void sendMessages(ObjectNode line) throws IOException {
    ObjectNode stripped = PrivateText.strip(line);
    // Looking up the client's user can be slow, and most responses have no private text.
    boolean complete = stripped.equals(line) || clientCredentials().canSeeSecrets();
    appendJsonLineToOutputBuffer(complete ? line : stripped);
    flush();
  }

  private void appendJsonLineToOutputBuffer(JsonNode node) throws IOException {
    pending.write(JsonText.serialize(node).getBytes(StandardCharsets.UTF_8));
    pending.write('\n');
  }

  @Override
  public void flush() throws IOException {
    ByteBuffer out = ByteBuffer.wrap(pending.toByteArray());
    pending.reset();
    try {
      while (out.hasRemaining()) {
        markWaitingForClient();
        channel.write(out);
      }
    } finally {
      stopClientWaitTimer();
    }
  }

  private void markWaitingForClient() {
    // Set the lowest bit so that the timestamp is never 0. The value 0 is reserved for "not waiting
    // for the client".
    waitingSince = System.nanoTime() | 1;
  }

  private void stopClientWaitTimer() {
    waitingSince = 0;
  }

  /**
   * Returns whether the current read or write has waited too long for the client.
   *
   * @param requestTimeout the limit while the request is being read, and after the connection has
   *     been evicted for a newer client
   * @param stallTimeout the limit at all other times
   */
  boolean hasTimedOut(Duration requestTimeout, Duration stallTimeout) {
    Duration limit = readingRequest || evicted ? requestTimeout : stallTimeout;
    long since = waitingSince;
    return since != 0 && System.nanoTime() - since > limit.toNanos();
  }

  @Override
  public void close() {
    try {
      channel.close();
    } catch (IOException e) {
      log.debug("Cannot close a control connection: {}", ErrorText.describe(e));
    }
  }
}
