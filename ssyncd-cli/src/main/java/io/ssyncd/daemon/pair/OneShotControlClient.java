package io.ssyncd.daemon.pair;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.log.file.OwnFiles;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Sends a command without arguments to a local daemon's control socket and reads the result. */
final class OneShotControlClient {
  /**
   * How long to wait for a response. A hung or suspended daemon accepts connections but never
   * responds.
   */
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private static final ObjectMapper JSON = new ObjectMapper();

  private OneShotControlClient() {}

  /**
   * Returns the command's result, or empty if the command fails or no daemon responds within {@link
   * #TIMEOUT}.
   */
  static Optional<JsonNode> send(Path socket, String command) {
    return send(socket, command, TIMEOUT);
  }

  static Optional<JsonNode> send(Path socket, String command, Duration timeout) {
    try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
      // Closing the channel unblocks the wait for the response. A second close has no effect.
      CompletableFuture.delayedExecutor(timeout.toMillis(), TimeUnit.MILLISECONDS)
          .execute(() -> OwnFiles.closeQuietly(channel));
      channel.connect(UnixDomainSocketAddress.of(socket));
      Channels.newOutputStream(channel)
          .write(("{\"verb\":\"" + command + "\"}\n").getBytes(StandardCharsets.UTF_8));
      String line =
          new BufferedReader(Channels.newReader(channel, StandardCharsets.UTF_8)).readLine();
      return line == null
          ? Optional.empty()
          : Optional.ofNullable(JSON.readTree(line).get("result"));
    } catch (IOException absent) {
      return Optional.empty();
    }
  }
}
