package io.ssyncd.sink.pound;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.pound.standin.Main;
import io.ssyncd.pound.standin.SimulatedSession;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Runs the Pound simulator in a separate JVM, so that each instance has its own process ID. */
final class SimulatedPoundProcess implements AutoCloseable {
  private final Process process;
  private final BufferedReader out;
  private final PrintStream in;

  /**
   * Starts the simulator and waits until it listens. The {@code prefix} arguments are prepended to
   * the java command line.
   */
  SimulatedPoundProcess(Path directory, Path cfg, long clockS, String... prefix)
      throws IOException {
    List<String> command = new ArrayList<>(List.of(prefix));
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-Xshare:auto", "-XX:TieredStopAtLevel=1", "-Xmx96m"));
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
    command.addAll(List.of("--dir", directory.toString(), "--config", cfg.toString()));
    command.addAll(List.of("--clock", Long.toString(clockS), "--sweep", "0"));
    process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    out =
        new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
    in = new PrintStream(process.getOutputStream(), true, StandardCharsets.UTF_8);
    String ready = out.readLine();
    assertThat(ready).startsWith("ready ");
  }

  long pid() {
    return process.pid();
  }

  /**
   * Sends a command to the simulator and returns the one-line response without the leading {@code
   * ok}.
   */
  String sendCommand(String command) throws IOException {
    in.println(command);
    String line = out.readLine();
    assertThat(line).as(command).startsWith("ok");
    return line.substring(2).strip();
  }

  /**
   * Returns the simulator's sessions, except the marker sessions (canaries) that ssyncd writes to
   * detect the end of a dump.
   */
  Map<HttpKey, HttpSession> sessions() throws IOException {
    in.println("dump");
    Map<HttpKey, HttpSession> all = new HashMap<>();
    for (String line = out.readLine(); !line.startsWith("ok"); line = out.readLine()) {
      SimulatedSession session = SimulatedSession.parse(line);
      if (!session.keyText().startsWith("\u0001ssyncd-canary-")) {
        HttpSession httpSession = PoundFixture.asSession(session);
        all.put(httpSession.key(), httpSession);
      }
    }
    return all;
  }

  /** Kills the simulator with SIGKILL and waits for it to exit. */
  void kill() throws InterruptedException {
    process.destroyForcibly().waitFor();
  }

  boolean isAlive() {
    return process.isAlive();
  }

  @Override
  public void close() throws InterruptedException {
    kill();
  }
}
