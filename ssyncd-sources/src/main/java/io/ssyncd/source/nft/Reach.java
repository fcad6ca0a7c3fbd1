package io.ssyncd.source.nft;

import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks whether the nftables maps are readable while the source is not ingesting, for the status
 * of a follower. The check runs on a background thread when the cached result is old. Thread-safe.
 */
final class Reach {
  private static final long KEPT_NANOS = TimeUnit.SECONDS.toNanos(30);
  private static final Logger log = LoggerFactory.getLogger(Reach.class);

  private final MapsOpener opener;
  private final AtomicBoolean looking = new AtomicBoolean();
  private volatile long dueAt = System.nanoTime();

  /** Assumed to be true until the first probe completes. */
  private volatile boolean there = true;

  Reach(MapsOpener opener) {
    this.opener = opener;
  }

  /**
   * Returns the cached result, and starts a background probe if the result is old. Never blocks.
   */
  boolean isThere() {
    if (System.nanoTime() - dueAt >= 0 && looking.compareAndSet(false, true)) {
      Threads.startDaemon("nft-reach", this::look);
    }
    return there;
  }

  private void look() {
    try (NftMaps maps = opener.open()) {
      log.debug("nftables is readable and has {} maps.", maps.all().size());
      there = true;
    } catch (IOException e) {
      log.debug("Cannot read the nftables maps: {}", e.toString());
      there = false;
    } finally {
      dueAt = System.nanoTime() + KEPT_NANOS;
      looking.set(false);
    }
  }
}
