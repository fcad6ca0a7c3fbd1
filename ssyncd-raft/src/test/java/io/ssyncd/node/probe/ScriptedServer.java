package io.ssyncd.node.probe;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.ssyncd.log.concurrent.Threads;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/** An HTTP server whose response a test can replace while it runs. */
final class ScriptedServer implements AutoCloseable {
  interface Response {
    void send(String request, OutputStream to) throws IOException;
  }

  final Queue<String> requests = new ConcurrentLinkedQueue<>();
  volatile Response response = status(200);
  private final ServerSocket socket;

  ScriptedServer(String address, int port) throws IOException {
    this(new ServerSocket(port, 200, InetAddress.getByName(address)));
  }

  ScriptedServer(ServerSocket socket) {
    this.socket = socket;
    Threads.startDaemon("scripted-server", this::accept);
  }

  static Response status(int status) {
    return text("HTTP/1.1 " + status + " Whatever\r\n\r\n");
  }

  static Response text(String text) {
    return (request, to) -> to.write(text.getBytes(ISO_8859_1));
  }

  int port() {
    return socket.getLocalPort();
  }

  private void accept() {
    while (!socket.isClosed()) {
      try (Socket client = socket.accept()) {
        var lines = new BufferedReader(new InputStreamReader(client.getInputStream(), ISO_8859_1));
        StringBuilder request = new StringBuilder();
        for (String line = lines.readLine();
            line != null && !line.isEmpty();
            line = lines.readLine()) {
          request.append(line).append('\n');
        }
        requests.add(request.toString());
        response.send(request.toString(), client.getOutputStream());
      } catch (IOException expected) {
        // The probe gave up, or the test closed the server.
      }
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
