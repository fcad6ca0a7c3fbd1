package io.ssyncd.ctl.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.JsonText;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.io.ErrorText;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Sends one request to the daemon's control socket and reads the response. */
public final class ControlClient {
  private static final int BODY_CHUNK_BYTES = 64 * 1024;

  private ControlClient() {}

  /** Receives the items of a streamed response as they arrive. */
  public interface ItemListener {
    void onItem(ObjectNode item);

    /**
     * Called after the request has been sent to the daemon.
     *
     * @param stopper a handle that any thread may use to ask the daemon to stop sending items
     */
    default void onRequestSent(StreamStopper stopper) {}
  }

  public interface StreamStopper {
    /**
     * Asks the daemon to stop sending items. The daemon still sends the final result.
     *
     * @throws IOException if the connection to the daemon is closed
     */
    void stop() throws IOException;
  }

  /**
   * Sends a request and returns the response. If the daemon is still starting, waits until it
   * listens.
   *
   * @param idleTimeout how long the daemon may stay silent, for example while suspended, before the
   *     request fails
   * @param body a file to send after the request; null for none
   */
  static DaemonResponse sendRequest(
      Path socket,
      ObjectNode request,
      Duration idleTimeout,
      @Nullable Path body,
      ItemListener items)
      throws ControlException {
    DaemonStartupWaiter starting = new DaemonStartupWaiter(DaemonStartupWaiter.MAX_STARTUP_TIME);
    while (true) {
      try {
        return sendRequestOnce(socket, request, idleTimeout, body, items);
      } catch (ControlException e) {
        if (!e.errorCode().equals(ControlException.NOT_RUNNING)
            || !starting.sleepIfDaemonIsStarting()) {
          throw e;
        }
      }
    }
  }

  private static DaemonResponse sendRequestOnce(
      Path socket,
      ObjectNode request,
      Duration idleTimeout,
      @Nullable Path body,
      ItemListener items)
      throws ControlException {
    try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
        IdleTimeout idleTimer = new IdleTimeout(channel, idleTimeout)) {
      try {
        connect(channel, socket);
        OutputStream out = Channels.newOutputStream(channel);
        out.write((JsonText.serialize(request) + "\n").getBytes(StandardCharsets.UTF_8));
        if (body != null) {
          sendBody(body, channel, idleTimer);
        }
        items.onRequestSent(() -> channel.write(ByteBuffer.wrap(new byte[] {'\n'})));
        return readResponse(
            new BufferedReader(Channels.newReader(channel, StandardCharsets.UTF_8)),
            idleTimer,
            items);
      } catch (IOException e) {
        if (idleTimer.hasExpired()) {
          throw new ControlException(
              ExitCode.TRY_AGAIN,
              "no-answer",
              "ssyncd is running, but did not respond on "
                  + socket
                  + " within "
                  + idleTimeout.toSeconds()
                  + " s.");
        }
        throw new ControlException(
            ExitCode.ABSENT,
            "broken-off",
            "The connection to ssyncd on " + socket + " failed: " + ErrorText.reason(e) + ".");
      }
    } catch (IOException e) {
      throw new ControlException(
          ExitCode.INTERNAL,
          "no-socket",
          "Cannot create a Unix socket: " + ErrorText.reason(e) + ".");
    }
  }

  private static void sendBody(Path body, SocketChannel channel, IdleTimeout idleTimer)
      throws IOException {
    ByteBuffer chunk = ByteBuffer.allocate(BODY_CHUNK_BYTES);
    try (FileChannel from = FileChannel.open(body, StandardOpenOption.READ)) {
      while (from.read(chunk.clear()) >= 0) {
        chunk.flip();
        while (chunk.hasRemaining()) {
          channel.write(chunk);
          idleTimer.reset();
        }
      }
    }
    channel.shutdownOutput();
  }

  private static DaemonResponse readResponse(
      BufferedReader lines, IdleTimeout idleTimer, ItemListener items)
      throws IOException, ControlException {
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      idleTimer.reset();
      JsonNode reply = JsonText.parse(line);
      int exitCode = reply.path("exit").asInt(ExitCode.INTERNAL);
      if (reply.path("item") instanceof ObjectNode item) {
        items.onItem(item);
      } else if (reply.hasNonNull("error")) {
        throw new ControlException(
            exitCode, ControlException.REFUSED, reply.path("error").asText());
      } else {
        return new DaemonResponse(
            exitCode,
            reply.path("result") instanceof ObjectNode result
                ? result
                : JsonNodeFactory.instance.objectNode());
      }
    }
    throw new IOException("the daemon closed the connection before its response was complete");
  }

  private static void connect(SocketChannel channel, Path socket)
      throws ControlException, IOException {
    try {
      channel.connect(
          UnixDomainSocketAddress.of(ControlAccessRole.mostPrivilegedAccessibleSocket(socket)));
    } catch (AsynchronousCloseException e) {
      throw e;
    } catch (IOException | IllegalArgumentException e) {
      String reason = String.valueOf(e.getMessage());
      if (reason.toLowerCase(Locale.ROOT).contains("permission denied")) {
        throw new ControlException(
            ExitCode.NO_PERMISSION,
            "no-permission",
            "Permission denied for "
                + socket
                + ". Run as root, or join the Unix group named by the setting control.group,"
                + " control.viewers or control.secrets.");
      }
      String problem = Files.exists(socket) ? "accepts no connections" : "does not exist";
      throw new ControlException(
          ExitCode.ABSENT,
          ControlException.NOT_RUNNING,
          "ssyncd is not running here: the control socket " + socket + " " + problem + ".");
    }
  }
}
