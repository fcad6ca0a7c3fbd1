package io.ssyncd.embed;

/** The registration of a listener or a job. Closing the member also ends it. */
public interface Subscription extends AutoCloseable {
  /**
   * Removes the listener or job, without waiting. A call of the listener that is already under way
   * still completes. A running job is interrupted.
   */
  @Override
  void close();
}
