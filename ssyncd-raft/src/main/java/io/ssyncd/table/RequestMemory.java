package io.ssyncd.table;

import io.ssyncd.log.Outcome;
import io.ssyncd.session.Scope;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.OptionalLong;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the last {@link #MAX_REQUESTS} applied requests, so that a retried request is not
 * applied twice (Raft paper, section 8). Part of the replicated state, so all members must evict
 * the same requests. Not thread-safe.
 */
final class RequestMemory {
  /**
   * The maximum number of remembered requests. The request with the lowest log index is evicted
   * first.
   */
  static final int MAX_REQUESTS = 4096;

  private static final int ENCODED_BYTES = 16 + 8 + 1;

  private final LinkedHashMap<UUID, Remembered> requests = new LinkedHashMap<>();

  /** The latest clear or purge time for each target, derived from the remembered request IDs. */
  private final Map<DropWatermark.Target, Long> watermarks = new HashMap<>();

  private long sum;

  /**
   * The result of an applied request.
   *
   * @param index the index of the first log entry with this request
   * @param outcome the outcome of that entry
   */
  record Remembered(long index, Outcome outcome) {}

  @Nullable Remembered find(UUID request) {
    return requests.get(request);
  }

  void remember(UUID request, Remembered what) {
    Remembered before = requests.put(request, what);
    if (before != null) {
      throw new IllegalStateException("request " + request + " was applied twice");
    }
    sum += hash(request, what);
    DropWatermark.of(request).ifPresent(this::raise);
    if (requests.size() > MAX_REQUESTS) {
      Map.Entry<UUID, Remembered> oldest = requests.entrySet().iterator().next();
      sum -= hash(oldest.getKey(), oldest.getValue());
      requests.remove(oldest.getKey());
      if (DropWatermark.of(oldest.getKey()).isPresent()) {
        // Recompute from the remaining requests, because a member that loads a snapshot must get
        // the same watermarks.
        watermarks.clear();
        requests.keySet().forEach(id -> DropWatermark.of(id).ifPresent(this::raise));
      }
    }
  }

  private void raise(DropWatermark watermark) {
    watermarks.merge(watermark.target(), watermark.atMs(), Math::max);
  }

  /** See {@link TableView#dropWatermarkMs}. */
  OptionalLong watermarkMs(Scope scope) {
    if (watermarks.isEmpty()) {
      return OptionalLong.empty();
    }
    long ofScope = watermarks.getOrDefault(DropWatermark.Target.of(scope.kind(), scope), -1L);
    long ofKind = watermarks.getOrDefault(DropWatermark.Target.of(scope.kind(), null), -1L);
    long latest = Math.max(ofScope, ofKind);
    return latest < 0 ? OptionalLong.empty() : OptionalLong.of(latest);
  }

  /**
   * Returns the sum of the requests' hashes. Each hash includes the log index, so the sum also
   * reflects the order.
   */
  long sum() {
    return sum;
  }

  /** Returns an unmodifiable view of the remembered requests, oldest first. */
  Map<UUID, Remembered> all() {
    return Collections.unmodifiableMap(requests);
  }

  private static long hash(UUID request, Remembered what) {
    ByteBuffer bytes =
        ByteBuffer.allocate(ENCODED_BYTES)
            .putLong(request.getMostSignificantBits())
            .putLong(request.getLeastSignificantBits())
            .putLong(what.index())
            .put((byte) what.outcome().code());
    return TableDigest.hash(0, bytes.array(), ENCODED_BYTES);
  }
}
