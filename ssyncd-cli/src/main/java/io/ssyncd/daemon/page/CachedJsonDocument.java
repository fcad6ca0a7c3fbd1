package io.ssyncd.daemon.page;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.JsonText;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Caches a JSON response for a fixed time, so that all clients share one copy. Thread-safe. */
final class CachedJsonDocument {
  private final Supplier<ObjectNode> source;
  private final long maxAgeNanos;
  private @Nullable HttpResponseBody cached;
  private long cachedAtNanos;

  CachedJsonDocument(Supplier<ObjectNode> source, Duration maxAge) {
    this.source = source;
    this.maxAgeNanos = maxAge.toNanos();
  }

  synchronized HttpResponseBody get() {
    HttpResponseBody body = cached;
    if (body == null || System.nanoTime() - cachedAtNanos >= maxAgeNanos) {
      body = HttpResponseBody.of("application/json", JsonText.serialize(source.get()));
      cached = body;
      cachedAtNanos = System.nanoTime();
    }
    return body;
  }
}
