package io.ssyncd.daemon.page;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Caches a JSON response for a fixed time, so that all clients share one copy. Thread-safe. */
final class Shared {
  private final Supplier<ObjectNode> source;
  private final long ageNanos;
  private @Nullable Body made;
  private long madeNanos;

  /**
   * Creates an empty cache, which the first request fills.
   *
   * @param age how long a cached response stays valid
   */
  Shared(Supplier<ObjectNode> source, Duration age) {
    this.source = source;
    this.ageNanos = age.toNanos();
  }

  synchronized Body get() {
    Body body = made;
    if (body == null || System.nanoTime() - madeNanos >= ageNanos) {
      body = Body.of("application/json", source.get().toString());
      made = body;
      madeNanos = System.nanoTime();
    }
    return body;
  }
}
