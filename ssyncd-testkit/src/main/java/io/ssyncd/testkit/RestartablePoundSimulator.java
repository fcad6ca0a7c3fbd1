package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatedSession;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The simulated Pound process for one farm on one member. Tests can kill and restart it, which
 * discards its sessions. Not thread-safe.
 */
public final class RestartablePoundSimulator implements AutoCloseable {
  /**
   * The last-access time that identifies a canary: a dummy session that ssyncd writes to Pound to
   * check that Pound sends session events.
   */
  private static final long CANARY_LAST_ACCESS = 1;

  private final Path directory;
  private final Farm farm;
  private final Map<String, String> environment;
  private final String[] arguments;
  private @Nullable PoundSimulatorProcess process;

  RestartablePoundSimulator(
      Path directory, Farm farm, Map<String, String> environment, String... arguments) {
    this.arguments = arguments.clone();
    this.directory = directory;
    this.farm = farm;
    this.environment = environment;
  }

  /** Starts Pound with no sessions, and returns once its socket is listening. */
  public RestartablePoundSimulator start() {
    try {
      if (process == null) {
        process = PoundSimulatorProcess.start(environment, directory, farm, arguments);
      } else if (process.isAlive()) {
        throw new IllegalStateException("the Pound of " + farm.name() + " runs");
      } else {
        process.restartWorker();
      }
      return this;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public boolean isAlive() {
    return process != null && process.isAlive();
  }

  /** Kills the Pound process with SIGKILL. */
  public void kill() {
    process().close();
  }

  /** Returns the underlying simulator process, for operations that this class does not offer. */
  public PoundSimulatorProcess process() {
    if (process == null) {
      throw new IllegalStateException("the Pound of " + farm.name() + " was never started");
    }
    return process;
  }

  /**
   * Runs a {@link io.ssyncd.pound.standin.SimulatorCommandInterpreter} command and returns the
   * response text after {@code ok}.
   */
  public String runSimulatorCommand(String line) {
    try {
      return process().runCommand(line);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Simulates requests with the session keys {@code PREFIX0}, {@code PREFIX1} and so on, spread
   * over the services.
   */
  public void simulateClientRequests(String prefix, int count) {
    runSimulatorCommand("traffic " + count + " " + prefix);
  }

  /** Returns whether a failed send has stopped Pound's session events until its next restart. */
  public boolean hasStoppedSendingEvents() {
    return runSimulatorCommand("stats").contains("deaf=true");
  }

  /**
   * Returns the number of sessions in Pound, including the dummy sessions that ssyncd writes to
   * check that Pound sends session events.
   */
  public int sessionCount() {
    return Integer.parseInt(runSimulatorCommand("count"));
  }

  /**
   * Returns Pound's sessions as one line of text each, sorted. Omits the dummy sessions that ssyncd
   * writes to check that Pound sends session events.
   */
  public List<String> sessions() {
    try {
      return process().sessions().stream()
          .filter(session -> session.lastAccess() != CANARY_LAST_ACCESS)
          .map(SimulatedSession::toDumpLine)
          .sorted()
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    if (process != null) {
      process.close();
    }
  }
}
