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
 * The HTTP side of a balancer's Pound, which the stand-in does not have: a process on that balancer
 * that answers at 127.0.0.1:80 as one does whose backends are dead. Used by one thread.
 */
public final class PoundHttpSimulator implements AutoCloseable {
  private static final int PORT = 80;
  private static final int UNAVAILABLE = 503;

  private final ProcessBuilder command;
  private Process process;

  /**
   * Starts it.
   *
   * @param java the program, which is what keepalived tells it by
   */
  public PoundHttpSimulator(Host host, Path java) throws IOException {
    command =
        new ProcessBuilder(
                host.command(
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

  /** What the process does. */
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

  /** Takes requests, and answers none. */
  public void suspend() {
    ExternalCommand.run(List.of("kill", "-STOP", Long.toString(pid()))).assertSuccess();
  }

  /** Goes on. */
  void resume() {
    ExternalCommand.run(List.of("kill", "-CONT", Long.toString(pid()))).assertSuccess();
  }

  /** Anew, after {@link #close}. */
  public void start() throws IOException {
    process = command.start();
  }

  /** {@code kill -9}. */
  @Override
  public void close() throws InterruptedException {
    int unused = process.destroyForcibly().waitFor();
  }
}
