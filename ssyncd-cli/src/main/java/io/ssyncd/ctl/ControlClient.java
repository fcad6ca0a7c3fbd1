package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.ReplyLine;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.Role;
import java.io.BufferedReader;
import java.io.IOException;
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
final class ControlClient {
  private static final int BODY_CHUNK_BYTES = 64 * 1024;

  private ControlClient() {}

  /** Receives the items of a streamed response as they arrive. */
  interface Items {
    void take(ObjectNode item);

    /**
     * Called after the request has been sent.
     *
     * @param enough lets any thread stop the stream of items early
     */
    default void asked(Enough enough) {}
  }

  /** Stops the stream of response items early. */
  interface Enough {
    /**
     * Requests the daemon to send no more items. The final result still arrives.
     *
     * @throws IOException if the connection to the daemon is closed
     */
    void say() throws IOException;
  }

  /**
   * Sends a request and returns the response. If the daemon is still starting, waits until it
   * listens.
   *
   * @param patience how long the daemon may stay silent, for example while suspended, before the
   *     request fails
   */
  static Answer ask(Path socket, ObjectNode request, Duration patience, Items items)
      throws ControlException {
    return ask(socket, request, patience, null, items);
  }

  /**
   * Sends a request with an optional body, and returns the response.
   *
   * @param body a file to send after the request; null for none
   */
  static Answer ask(
      Path socket, ObjectNode request, Duration patience, @Nullable Path body, Items items)
      throws ControlException {
    StartingDaemon starting = new StartingDaemon(StartingDaemon.MOST);
    while (true) {
      try {
        return askNow(socket, request, patience, body, items);
      } catch (ControlException e) {
        if (!e.code().equals(ControlException.NOT_RUNNING) || !starting.awaited()) {
          throw e;
        }
      }
    }
  }

  private static Answer askNow(
      Path socket, ObjectNode request, Duration patience, @Nullable Path body, Items items)
      throws ControlException {
    try (SocketChannel channel = open();
        Patience silence = new Patience(channel, patience)) {
      try {
        connect(channel, socket);
        ByteBuffer line =
            ByteBuffer.wrap((JsonText.of(request) + "\n").getBytes(StandardCharsets.UTF_8));
        while (line.hasRemaining()) {
          channel.write(line);
        }
        if (body != null) {
          send(body, channel, silence);
        }
        items.asked(() -> channel.write(ByteBuffer.wrap(new byte[] {'\n'})));
        return reply(
            new BufferedReader(Channels.newReader(channel, StandardCharsets.UTF_8)),
            silence,
            items);
      } catch (IOException e) {
        if (silence.isOver()) {
          throw new ControlException(
              Exit.TRY_AGAIN,
              "no-answer",
              "ssyncd is running, but did not respond on "
                  + socket
                  + " within "
                  + patience.toSeconds()
                  + " s.");
        }
        throw new ControlException(
            Exit.ABSENT,
            "broken-off",
            "The connection to ssyncd on " + socket + " failed: " + IoReason.of(e) + ".");
      }
    } catch (IOException e) {
      throw new ControlException(
          Exit.INTERNAL, "no-socket", "Cannot create a Unix socket: " + IoReason.of(e) + ".");
    }
  }

  private static void send(Path body, SocketChannel to, Patience silence) throws IOException {
    ByteBuffer chunk = ByteBuffer.allocate(BODY_CHUNK_BYTES);
    try (FileChannel from = FileChannel.open(body, StandardOpenOption.READ)) {
      while (from.read(chunk.clear()) >= 0) {
        chunk.flip();
        while (chunk.hasRemaining()) {
          to.write(chunk);
          silence.heard();
        }
      }
    }
    to.shutdownOutput();
  }

  private static SocketChannel open() throws IOException {
    return SocketChannel.open(StandardProtocolFamily.UNIX);
  }

  private static Answer reply(BufferedReader lines, Patience silence, Items items)
      throws IOException, ControlException {
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      silence.heard();
      ReplyLine reply = new ReplyLine(JsonText.read(line));
      ObjectNode item = reply.item();
      if (item != null) {
        items.take(item);
      } else if (reply.hasError()) {
        throw new ControlException(
            reply.exitOr(Exit.INTERNAL), ControlException.REFUSED, reply.error());
      } else {

        return new Answer(reply.exitOr(Exit.INTERNAL), reply.result());
      }
    }
    throw new IOException("the daemon closed the connection before its response was complete");
  }

  private static void connect(SocketChannel channel, Path socket)
      throws ControlException, IOException {
    try {
      channel.connect(UnixDomainSocketAddress.of(Role.best(socket)));
    } catch (AsynchronousCloseException e) {
      throw e;
    } catch (IOException | IllegalArgumentException e) {
      String reason = String.valueOf(e.getMessage());
      if (reason.toLowerCase(Locale.ROOT).contains("permission denied")) {
        throw new ControlException(
            Exit.NO_PERMISSION,
            "no-permission",
            "Permission denied for "
                + socket
                + ". Run as root, or join the Unix group named by the setting control.group,"
                + " control.viewers or control.secrets.");
      }
      String why = Files.exists(socket) ? "accepts no connections" : "does not exist";
      throw new ControlException(
          Exit.ABSENT,
          ControlException.NOT_RUNNING,
          "ssyncd is not running here: the control socket " + socket + " " + why + ".");
    }
  }
}
