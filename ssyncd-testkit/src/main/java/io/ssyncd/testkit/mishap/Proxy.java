package io.ssyncd.testkit.mishap;

import io.ssyncd.pound.standin.Farm;
import java.io.IOException;
import java.util.Optional;

/** Controls the real or simulated Pound of one balancer. Not thread-safe. */
interface Proxy extends AutoCloseable {
  /** Writes pound.cfg. The change takes effect only when Pound restarts. */
  void writeConfigFile(Farm farm) throws IOException;

  /**
   * Kills Pound if it is running, and starts a new Pound without sessions. Returns once the new
   * Pound is listening.
   */
  void restart() throws IOException, InterruptedException;

  /** Kills only the worker process, which Pound's monitor replaces at once. */
  void killWorker() throws IOException, InterruptedException;

  /**
   * Returns the Pound process that serves clients and owns the session socket, or empty if Pound is
   * not running.
   */
  Optional<ProcessHandle> workerProcess();

  /** Kills all Pound processes. {@link #restart} may still be called afterwards. */
  @Override
  void close();
}
