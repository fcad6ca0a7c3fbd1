package io.ssyncd.bench;

import java.io.IOException;

/**
 * A product that replicates {@link DirectoryTrees}. It is configured, but not started, at first.
 */
interface DirectoryReplicator extends AutoCloseable {
  /** Returns how many members, counted from 0, run a process and publish their changes. */
  default int writers() {
    return DirectoryTrees.MEMBERS;
  }

  /** Starts a member's process without waiting for it. */
  void start(int member) throws IOException;

  /** Waits until a member that was just started reports readiness, if the product does that. */
  default void awaitReady(int member) throws IOException {}

  /** Sends SIGTERM and waits for the process to exit. */
  void stop(int member) throws IOException;

  /** Throws an exception with the end of the member's log if its process has exited. */
  long pid(int member) throws IOException;

  /** Returns whether the product is known to have unfinished work. */
  default boolean isBusy() throws IOException {
    return false;
  }

  /** Returns the members' progress for a report about a long wait; empty if it is unknown. */
  default String describe() throws IOException {
    return "";
  }

  @Override
  void close() throws IOException;
}
