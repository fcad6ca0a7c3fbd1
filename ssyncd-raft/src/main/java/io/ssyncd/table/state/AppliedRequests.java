package io.ssyncd.table.state;

import io.ssyncd.log.Outcome;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the last {@link #MAX_REQUESTS} applied requests, so that a retried request is not
 * applied twice (Raft paper, section 8). Part of the replicated state, so all members must evict
 * the same requests. Not thread-safe.
 */
final class AppliedRequests {
  /**
   * The maximum number of remembered requests. The request with the lowest log index is evicted
   * first.
   */
  static final int MAX_REQUESTS = 4096;

  private static final int ENCODED_BYTES = 16 + 8 + 1;

  private final LinkedHashMap<UUID, RequestResult> requests = new LinkedHashMap<>();

  private long hashSum;

  /**
   * The result of an applied request.
   *
   * @param index the index of the first log entry with this request
   * @param outcome the outcome of that entry
   */
  record RequestResult(long index, Outcome outcome) {}

  @Nullable RequestResult findResult(UUID request) {
    return requests.get(request);
  }

  void rememberResultForDeduplication(UUID request, RequestResult result) {
    RequestResult before = requests.put(request, result);
    if (before != null) {
      throw new IllegalStateException("request " + request + " was applied twice");
    }
    hashSum += hash(request, result);

    if (requests.size() > MAX_REQUESTS) {
      Map.Entry<UUID, RequestResult> oldest = requests.entrySet().iterator().next();
      hashSum -= hash(oldest.getKey(), oldest.getValue());
      requests.remove(oldest.getKey());
    }
  }

  /**
   * Returns the sum of the hashes of the remembered requests. Each hash covers the request's ID,
   * log index and outcome, so the sum changes if the requests were applied in another order.
   */
  long sumOfRequestHashes() {
    return hashSum;
  }

  /** Returns an unmodifiable view of the remembered requests, oldest first. */
  Map<UUID, RequestResult> resultsByRequestId() {
    return Collections.unmodifiableMap(requests);
  }

  private static long hash(UUID request, RequestResult result) {
    ByteBuffer bytes =
        ByteBuffer.allocate(ENCODED_BYTES)
            .putLong(request.getMostSignificantBits())
            .putLong(request.getLeastSignificantBits())
            .putLong(result.index())
            .put((byte) result.outcome().code());
    return TableDigest.hash(0, bytes.array(), ENCODED_BYTES);
  }
}
