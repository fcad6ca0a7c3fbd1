package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatedSession;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;

/**
 * Controls a real or simulated Pound that runs as a separate process. A restart gives the process
 * that owns the session socket a new pid and empty session tables.
 *
 * <p>Not thread-safe.
 */
public interface PoundProcess extends AutoCloseable {
  /** The environment variable with the path of a real Pound binary. */
  String REAL_POUND = "SSYNCD_POUND";

  /**
   * Starts a Pound simulator, with its socket, NAME.cfg and NAME.log in the directory.
   *
   * @throws IOException if the simulator fails to start
   */
  static PoundSimulatorProcess startSimulator(Path directory, Farm farm) throws IOException {
    return PoundSimulatorProcess.start(directory, farm);
  }

  /** Starts the real Pound named by {@code SSYNCD_POUND}, in a private mount namespace. */
  static RealPound startReal(Path directory, Farm farm) throws IOException {
    return RealPound.start(directory, farm);
  }

  /** Returns the farm that Pound serves. Its ports may differ from those requested at startup. */
  Farm farm();

  Path configFile();

  Path sessionSocket();

  /** Returns the pid of the process that owns the session socket. */
  long pid();

  boolean isAlive();

  /**
   * Kills the process that owns the session socket, and waits until its replacement is listening.
   */
  void restartWorker() throws IOException;

  /** Rewrites the pound.cfg. The change takes effect on {@link #restartWithCurrentConfig}. */
  void writeConfigFile(Farm newFarm) throws IOException;

  /** Stops all of Pound's processes and starts Pound with the current pound.cfg. */
  void restartWithCurrentConfig() throws IOException;

  /** Makes a client request with the given session key, which refreshes or creates the session. */
  void sendClientRequest(int listener, int service, byte[] key) throws IOException;

  /** Adds or replaces a session ({@code poundctl -N}). */
  void addSession(int listener, int service, byte[] key, int backend) throws IOException;

  /** Deletes a session ({@code poundctl -n}). */
  void deleteSession(int listener, int service, byte[] key) throws IOException;

  /** Deletes the sessions of a backend ({@code poundctl -f}). */
  void deleteBackendSessions(int listener, int service, int backend) throws IOException;

  /** Disables or enables a backend ({@code poundctl -b}, {@code -B}). */
  void setBackendDisabled(int listener, int service, int backend, boolean disabled)
      throws IOException;

  /**
   * Simulates a backend failure, after which Pound deletes the backend's sessions. The backend must
   * have at least one session.
   */
  void simulateBackendFailure(int listener, int service, int backend) throws IOException;

  /**
   * Lists the sessions without using the session socket. A real Pound does not report last access
   * times, so they are -1.
   */
  List<SimulatedSession> sessions() throws IOException;

  String readLog();

  /** Kills Pound. */
  @Override
  void close();

  static byte[] encodeSessionKeyAsLatin1(String text) {
    return text.getBytes(StandardCharsets.ISO_8859_1);
  }
}
