package io.ssyncd.testkit.mishap;

import io.ssyncd.pound.standin.Farm;
import java.io.IOException;
import java.util.Optional;

/** The Pound of one balancer, real or simulated. Used by one thread. */
interface Proxy extends AutoCloseable {
  /** Writes pound.cfg. A running Pound does not read it again. */
  void configure(Farm farm) throws IOException;

  /** Kills a running Pound and starts a new one without sessions. Returns when it listens. */
  void restart() throws IOException, InterruptedException;

  /** Kills only the worker process, which Pound's monitor replaces at once. */
  void killWorker() throws IOException, InterruptedException;

  /** The process that serves clients and owns the session socket; empty if Pound is not running. */
  Optional<ProcessHandle> worker();

  /** Kills all Pound processes. {@link #restart} may still be called afterwards. */
  @Override
  void close();
}
