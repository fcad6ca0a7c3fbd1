package io.ssyncd.testkit;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/**
 * The two child processes of an {@link L4Farm}. One simulates all clients, and the other simulates
 * both backends.
 */
final class L4ClientAndBackendSimulator {
  static final String CLIENTS = "clients";
  static final String BACKENDS = "backends";

  /** The line that each child process prints once it has started. */
  static final String READY = "ready";

  private static final int VIRTUAL_PORT = 80;
  private static final int BACKEND_PORT = 8080;
  private static final int BACKLOG = 128;
  private static final int TIMEOUT_MS = 20_000;

  private L4ClientAndBackendSimulator() {}

  static Process start(NetworkNamespace namespace, String role) throws IOException {
    return new ProcessBuilder(
            "ip",
            "netns",
            "exec",
            namespace.name(),
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-Xmx64m",
            "-XX:TieredStopAtLevel=1",
            "-XX:+UseSerialGC",
            "-cp",
            classPath(),
            L4ClientAndBackendSimulator.class.getName(),
            role)
        .redirectError(ProcessBuilder.Redirect.INHERIT)
        .start();
  }

  private static String classPath() {
    try {
      return Path.of(
              L4ClientAndBackendSimulator.class
                  .getProtectionDomain()
                  .getCodeSource()
                  .getLocation()
                  .toURI())
          .toString();
    } catch (URISyntaxException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Runs the backends or the clients, depending on the first argument. */
  public static void main(String... args) throws IOException {
    if (args[0].equals(BACKENDS)) {
      serveBackendConnectionsForever();
    } else {
      serveConnectCommandsFromStdin();
    }
  }

  /**
   * Simulates both backends. Each response identifies the backend by the last number of the IP
   * address on which the connection arrived, such as {@code 11}.
   */
  private static void serveBackendConnectionsForever() throws IOException {
    try (ServerSocket server = new ServerSocket(BACKEND_PORT, BACKLOG)) {
      System.out.println(READY);
      while (true) {
        try (Socket client = server.accept()) {
          String address = client.getLocalAddress().getHostAddress();
          String last = address.replaceFirst(".*[.:]", "");
          client.getOutputStream().write(last.getBytes(StandardCharsets.US_ASCII));
        }
      }
    }
  }

  /**
   * Reads {@code CLIENT SERVER} address pairs from standard input, connects for each pair, and
   * prints the response or the error.
   */
  private static void serveConnectCommandsFromStdin() throws IOException {
    BufferedReader requests =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
    System.out.println(READY);
    for (String line = requests.readLine(); line != null; line = requests.readLine()) {
      String[] request = line.split(" ");
      System.out.println(fetchResponseOrErrorText(request[0], request[1]));
    }
  }

  private static String fetchResponseOrErrorText(String clientAddress, String serverAddress) {
    try (Socket socket = new Socket()) {
      socket.setSoTimeout(TIMEOUT_MS);
      socket.bind(new InetSocketAddress(InetAddress.getByName(clientAddress), 0));
      InetAddress address = InetAddress.getByName(serverAddress);
      socket.connect(new InetSocketAddress(address, VIRTUAL_PORT), TIMEOUT_MS);
      return new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
    } catch (IOException e) {
      return e.toString().replace('\n', ' ');
    }
  }
}
