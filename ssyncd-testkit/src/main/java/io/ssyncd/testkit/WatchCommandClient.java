package io.ssyncd.testkit;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A client for the {@code watch} command on a daemon's control socket, which streams changes as the
 * daemon applies them. The listener runs on a dedicated reader thread. The stream ends when the
 * daemon exits.
 */
public final class WatchCommandClient implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(WatchCommandClient.class);
  private static final ObjectMapper JSON = new ObjectMapper();

  private final SocketChannel channel;
  private final CompletableFuture<Void> firstItemReceived = new CompletableFuture<>();

  /**
   * Receives each Pound session that the watched member adds to or updates in its replicated state.
   */
  public interface PutListener {
    /**
     * Called on the reader thread for each added or updated session.
     *
     * @param receivedAtNanos the {@link System#nanoTime} at which this process read the event
     */
    void onPut(String key, long receivedAtNanos);
  }

  private WatchCommandClient(SocketChannel channel) {
    this.channel = channel;
  }

  /**
   * Opens a stream and blocks until the daemon has sent the first item.
   *
   * @throws IOException if no daemon listens on the control socket
   */
  public static WatchCommandClient open(Path controlSocket, PutListener listener)
      throws IOException {
    SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
    channel.connect(UnixDomainSocketAddress.of(controlSocket));
    byte[] request =
        (ControlSocketClient.newRequest("watch").put("reveal", true) + "\n")
            .getBytes(StandardCharsets.UTF_8);
    channel.write(ByteBuffer.wrap(request));
    WatchCommandClient stream = new WatchCommandClient(channel);
    Thread reader =
        new Thread(() -> stream.readEventsUntilClosed(listener), "watch " + controlSocket);
    reader.setDaemon(true);
    reader.start();
    stream.firstItemReceived.join();
    return stream;
  }

  private void readEventsUntilClosed(PutListener listener) {
    try (BufferedReader lines =
        new BufferedReader(Channels.newReader(channel, StandardCharsets.UTF_8))) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        long now = System.nanoTime();
        JsonNode item = JSON.readTree(line).path("item");
        if (item.isMissingNode()) {
          throw new IOException("the watch ended: " + line);
        }
        firstItemReceived.complete(null);
        if (item.path("op").asText().equals("put")
            && item.path("kind").asText().equals("http")
            && item.hasNonNull("key")) {
          listener.onPut(item.path("key").asText(), now);
        }
      }
    } catch (IOException e) {
      if (!firstItemReceived.completeExceptionally(e) && channel.isOpen()) {
        log.error("the watch broke off", e);
      }
    }
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
