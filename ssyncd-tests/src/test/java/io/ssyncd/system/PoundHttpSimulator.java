package io.ssyncd.system;

import com.sun.net.httpserver.HttpServer;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.List;

/**
 * Simulates Pound's HTTP listener, which the Pound simulator lacks. Runs as a process on the
 * balancer and responds with 503 on 127.0.0.1:80, like a Pound whose backends are down. Not
 * thread-safe.
 */
public final class PoundHttpSimulator implements AutoCloseable {
  private static final int PORT = 80;
  private static final int UNAVAILABLE = 503;

  private final ProcessBuilder command;
  private Process process;

  /**
   * Starts the HTTP server process on the given host.
   *
   * @param java the Java executable, by whose name keepalived identifies the process
   */
  public PoundHttpSimulator(Host host, Path java) throws IOException {
    command =
        new ProcessBuilder(
                host.buildCommandLineToRunOnHost(
                    java.toString(),
                    "-Xmx32m",
                    "-XX:TieredStopAtLevel=1",
                    "-XX:+UseSerialGC",
                    "-cp",
                    classPath(),
                    PoundHttpSimulator.class.getName()))
            .inheritIO();
    process = command.start();
  }

  private static String classPath() {
    try {
      return Path.of(
              PoundHttpSimulator.class.getProtectionDomain().getCodeSource().getLocation().toURI())
          .toString();
    } catch (URISyntaxException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Runs in the child process and responds to every request with 503. */
  public static void main(String... unused) throws IOException {
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", PORT), 0);
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            exchange.sendResponseHeaders(UNAVAILABLE, -1);
          }
        });
    server.start();
  }

  public long pid() {
    return process.pid();
  }

  /** Sends SIGSTOP, so that connections are still accepted but receive no response. */
  public void suspend() {
    ExternalCommand.run(List.of("kill", "-STOP", Long.toString(pid()))).assertSuccess();
  }

  /** Sends SIGCONT to the suspended process. */
  void resume() {
    ExternalCommand.run(List.of("kill", "-CONT", Long.toString(pid()))).assertSuccess();
  }

  /** Starts the process again after {@link #close}. */
  public void start() throws IOException {
    process = command.start();
  }

  /** Kills the process with SIGKILL and waits for it to exit. */
  @Override
  public void close() throws InterruptedException {
    int unused = process.destroyForcibly().waitFor();
  }
}
