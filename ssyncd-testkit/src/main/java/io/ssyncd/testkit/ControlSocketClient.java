package io.ssyncd.testkit;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.SocketException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Sends one request directly to a daemon's control socket, bypassing {@code ssyncdctl}. Tests use
 * it for polling and for requests that the tool would never send.
 */
public final class ControlSocketClient {
  /** Response timeout. It is longer than the daemon's own timeout for cluster operations. */
  public static final Duration TIMEOUT = Duration.ofSeconds(30);

  private static final int CHUNK_BYTES = 64 * 1024;
  private static final ObjectMapper JSON = new ObjectMapper();

  private ControlSocketClient() {}

  /**
   * A response from the control socket.
   *
   * @param items the list items that the daemon streamed before its result
   * @param result the command's result; an empty object after an error
   * @param error the error message, or null on success
   */
  public record Reply(
      int exitCode, List<JsonNode> items, JsonNode result, @Nullable String error) {}

  /** Returns a request that contains only the command name. The caller adds the arguments. */
  public static ObjectNode newRequest(String commandName) {
    return JsonNodeFactory.instance.objectNode().put("verb", commandName);
  }

  /**
   * Sends a request and returns the response.
   *
   * @throws IOException if the connection fails or the response is incomplete after {@link
   *     #TIMEOUT}
   */
  public static Reply send(Path socket, ObjectNode request) throws IOException {
    return send(socket, request, TIMEOUT);
  }

  /**
   * Sends a request with a custom timeout, for a daemon that may be hung.
   *
   * @throws IOException if the connection fails or the response is not complete in time
   */
  public static Reply send(Path socket, ObjectNode request, Duration timeout) throws IOException {
    return parse(sendRaw(socket, (request + "\n").getBytes(StandardCharsets.UTF_8), timeout));
  }

  /**
   * Sends raw bytes and returns everything received until the daemon closes the connection.
   *
   * @throws IOException if the connection fails or is not closed in time
   */
  public static byte[] sendRaw(Path socket, byte[] request, Duration timeout) throws IOException {
    long deadline = System.nanoTime() + timeout.toNanos();
    try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
        Selector selector = Selector.open()) {
      channel.connect(UnixDomainSocketAddress.of(socket));
      channel.configureBlocking(false);
      ByteBuffer out = ByteBuffer.wrap(request);
      ByteBuffer in = ByteBuffer.allocate(CHUNK_BYTES);
      ByteArrayOutputStream response = new ByteArrayOutputStream();
      SelectionKey key = channel.register(selector, 0);
      while (true) {
        key.interestOps(
            out.hasRemaining()
                ? SelectionKey.OP_READ | SelectionKey.OP_WRITE
                : SelectionKey.OP_READ);
        long left = (deadline - System.nanoTime()) / 1_000_000;
        if (left <= 0) {
          throw new IOException(socket + ": no whole answer within " + timeout);
        }
        selector.select(left);
        selector.selectedKeys().clear();
        int read = readOrWriteOnce(channel, out, in, response.size() > 0);
        if (read < 0) {
          return response.toByteArray();
        }
        response.write(in.array(), 0, in.position());
        in.clear();
      }
    }
  }

  /**
   * Reads the available response bytes. If there are none, writes more of the request.
   *
   * <p>A connection reset counts as the end of the stream once the response has started, because
   * the daemon may close the connection without reading the entire request.
   *
   * @return the number of bytes read, or -1 at the end of the stream
   */
  private static int readOrWriteOnce(
      SocketChannel channel, ByteBuffer request, ByteBuffer response, boolean responseStarted)
      throws IOException {
    try {
      int read = channel.read(response);
      if (read == 0 && request.hasRemaining()) {
        channel.write(request);
      }
      return read;
    } catch (SocketException hungUp) {
      if (responseStarted) {
        return -1;
      }
      throw hungUp;
    }
  }

  private static Reply parse(byte[] response) throws IOException {
    List<JsonNode> items = new ArrayList<>();
    for (String line : new String(response, StandardCharsets.UTF_8).lines().toList()) {
      JsonNode node = JSON.readTree(line);
      if (node.has("item")) {
        items.add(node.get("item"));
      } else {
        JsonNode error = node.get("error");
        JsonNode result = node.get("result");
        return new Reply(
            node.path("exit").asInt(-1),
            items,
            result == null ? JSON.createObjectNode() : result,
            error == null ? null : error.asText());
      }
    }
    throw new IOException("the daemon closed the connection before its answer was whole");
  }
}
