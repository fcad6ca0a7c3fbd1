package io.ssyncd.source.nft;

import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks whether the nftables maps are readable. The status output uses the result while this
 * member is not scanning the maps for changes to replicate. The result is cached, and is refreshed
 * on a background thread when it is old. Thread-safe.
 */
final class NftAvailabilityProbe {
  private static final long CACHE_NANOS = TimeUnit.SECONDS.toNanos(30);
  private static final Logger log = LoggerFactory.getLogger(NftAvailabilityProbe.class);

  private final MapsOpener opener;
  private final AtomicBoolean probing = new AtomicBoolean();
  private volatile long dueAt = System.nanoTime();

  /**
   * Whether the nftables maps were readable at the last probe. True until the first probe
   * completes.
   */
  private volatile boolean available = true;

  NftAvailabilityProbe(MapsOpener opener) {
    this.opener = opener;
  }

  /**
   * Returns the cached result, and starts a background probe if the result is old. Never blocks.
   */
  boolean isAvailable() {
    if (System.nanoTime() - dueAt >= 0 && probing.compareAndSet(false, true)) {
      Threads.startDaemon("nft-reach", this::probe);
    }
    return available;
  }

  private void probe() {
    try (NftMaps maps = opener.open()) {
      log.debug("nftables is readable and has {} maps.", maps.all().size());
      available = true;
    } catch (IOException e) {
      log.debug("Cannot read the nftables maps: {}", e.toString());
      available = false;
    } finally {
      dueAt = System.nanoTime() + CACHE_NANOS;
      probing.set(false);
    }
  }
}
