package io.ssyncd.daemon.control;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.ssyncd.daemon.control.api.ControlAccessRole;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;

/**
 * A control socket client that tests run as another Unix user. Reads one request per line from
 * standard input and prints the first line of each response. Depends only on {@link
 * ControlAccessRole}, which selects the same socket as ssyncdctl does.
 */
public final class ControlClientProcess {
  private ControlClientProcess() {}

  /**
   * Sends each line of standard input as a request. The only argument is the path of the control
   * socket.
   */
  public static void main(String[] args) throws IOException {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String request = in.readLine(); request != null; request = in.readLine()) {
      System.out.println(sendRequest(Path.of(args[0]), request));
    }
  }

  private static String sendRequest(Path control, String request) {
    try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
      channel.connect(
          UnixDomainSocketAddress.of(ControlAccessRole.mostPrivilegedAccessibleSocket(control)));
      channel.write(ByteBuffer.wrap((request + "\n").getBytes(UTF_8)));
      channel.shutdownOutput();
      return new BufferedReader(Channels.newReader(channel, UTF_8)).readLine();
    } catch (IOException e) {
      return e.getMessage();
    }
  }
}
