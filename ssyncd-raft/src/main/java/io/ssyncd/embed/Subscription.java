package io.ssyncd.embed;

/** The registration of a listener. Closing the member also ends it. */
public interface Subscription extends AutoCloseable {
  /** Removes the listener. A call that is already under way still completes. */
  @Override
  void close();
}
