package io.ssyncd.node.diff.internal;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.state.ScopeBuckets;
import io.ssyncd.table.state.SessionTable;
import io.ssyncd.table.state.TableListener;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Responds to comparison requests from a frozen copy of the replicated state, so that two members
 * can compare their records at the same log index. Thread-safe.
 *
 * <p>There are at most {@value #MAX_COMPARISONS} copies, and each is released one minute after its
 * last use. A copy needs about 10 MB of references per million records, and keeps deleted records
 * in memory.
 *
 * <p>A response is {@code status u8}, followed by:
 *
 * <ul>
 *   <li>Summary: {@code index i64 | metadata text | more u8 | n u16}, then n times {@code scope |
 *       count u32 | digest i64}
 *   <li>Buckets: {@code n u32 | digest i64[n]}
 *   <li>Records: {@code more u8 | n u16}, then n times {@code length u16} and a record in {@link
 *       RecordCodec} format
 * </ul>
 */
final class DiffRequestHandler implements TableListener {
  /** Response status: the request succeeded, and any payload follows. */
  static final byte OK = 0;

  /**
   * Response status: retry later, because this member has not yet applied the log entry at which
   * the states are compared.
   */
  static final byte WAIT = 1;

  /** Response status: the comparison is unknown or has expired. */
  static final byte GONE = 2;

  /** Response status: this member takes part in too many comparisons. */
  static final byte BUSY = 3;

  /**
   * The maximum size of the records in one response, which keeps it below the transport's message
   * limit.
   */
  private static final int MAX_RESPONSE_BYTES = 192 * 1024;

  /** The maximum number of comparisons in which a member takes part at once. */
  static final int MAX_COMPARISONS = 2;

  private static final Duration IDLE_TIMEOUT = Duration.ofMinutes(1);

  private final MemberRuntime runtime;
  private final SessionTable table;
  private final Map<UUID, ActiveComparison> comparisons = new LinkedHashMap<>();

  private static final class ActiveComparison {
    private long usedNanos;
    private @Nullable ReplicatedStateCopy frozen;

    ActiveComparison(MemberRuntime runtime) {
      this.usedNanos = runtime.nanoTime();
    }
  }

  DiffRequestHandler(MemberRuntime runtime, SessionTable table) {
    this.runtime = runtime;
    this.table = table;
  }

  /**
   * Returns the encoded response. Takes up to a second for a million records.
   *
   * @throws IllegalArgumentException if the request is invalid
   */
  byte[] handle(DiffRequest request) throws IOException {
    if (request instanceof DiffRequest.PrepareComparison) {
      return new byte[] {tryRegisterComparison(request.comparisonId()) ? OK : BUSY};
    }
    if (request instanceof DiffRequest.EndComparison) {
      releaseComparison(request.comparisonId());
      return new byte[] {OK};
    }
    ReplicatedStateCopy table = find(request.comparisonId());
    if (table == null) {
      return new byte[] {isComparisonActive(request.comparisonId()) ? WAIT : GONE};
    }
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream to = new DataOutputStream(bytes)) {
      to.writeByte(OK);
      if (request instanceof DiffRequest.GetScopeDigests summary) {
        writeScopeDigests(table, summary.offset(), to);
      } else if (request instanceof DiffRequest.GetBucketDigests buckets) {
        writeBuckets(table.hashBuckets(buckets.scope(), buckets.bucketCount()), to);
      } else if (request instanceof DiffRequest.GetBucketRecords records) {
        writeRecords(table, records, to);
      }
    }
    return bytes.toByteArray();
  }

  private static void writeScopeDigests(
      ReplicatedStateCopy table, int scopeOffset, DataOutputStream to) throws IOException {
    List<Scope> scopes = table.scopes();
    to.writeLong(table.logIndex());
    to.writeUTF(truncateAndAppendHash(table.replicationMetadata()));
    int end = Math.min(scopes.size(), Math.max(0, scopeOffset) + 500);
    to.writeBoolean(end < scopes.size());
    to.writeShort(Math.max(0, end - scopeOffset));
    for (int i = Math.max(0, scopeOffset); i < end; i++) {
      Scope scope = scopes.get(i);
      DiffRequest.writeScope(scope, to);
      to.writeInt(table.records(scope).size());
      to.writeLong(ScopeBuckets.of(scope, table.records(scope), 1).digest(0));
    }
  }

  /**
   * Truncates text to fit {@code writeUTF}, and appends a hash so that differences remain
   * detectable.
   */
  private static String truncateAndAppendHash(String text) {
    return text.length() > 8000 ? text.substring(0, 8000) + "... " + text.hashCode() : text;
  }

  private static void writeBuckets(ScopeBuckets buckets, DataOutputStream to) throws IOException {
    to.writeInt(buckets.count());
    for (int i = 0; i < buckets.count(); i++) {
      to.writeLong(buckets.digest(i));
    }
  }

  private static void writeRecords(
      ReplicatedStateCopy table, DiffRequest.GetBucketRecords recordsRequest, DataOutputStream to)
      throws IOException {
    ScopeBuckets buckets = table.hashBuckets(recordsRequest.scope(), recordsRequest.bucketCount());
    if (recordsRequest.bucket() < 0
        || recordsRequest.bucket() >= buckets.count()
        || recordsRequest.offset() < 0) {
      throw new IllegalArgumentException(
          "the comparison request names the unknown hash bucket " + recordsRequest.bucket());
    }
    List<SessionRecord> records = buckets.records(recordsRequest.bucket());
    int end = Math.min(recordsRequest.offset(), records.size());
    int bytes = 0;
    while (end < records.size()
        && bytes + 2 + RecordCodec.size(records.get(end)) <= MAX_RESPONSE_BYTES) {
      bytes += 2 + RecordCodec.size(records.get(end++));
    }
    to.writeBoolean(end < records.size());
    to.writeShort(Math.max(0, end - recordsRequest.offset()));
    for (int i = recordsRequest.offset(); i < end; i++) {
      ByteBuffer buffer = ByteBuffer.allocate(RecordCodec.size(records.get(i)));
      RecordCodec.write(records.get(i), buffer);
      to.writeShort(buffer.position());
      to.write(buffer.array(), 0, buffer.position());
    }
  }

  /**
   * Registers a comparison with another member. The replicated state is copied when the log entry
   * whose request ID equals {@code comparisonId} is applied. Returns false if too many comparisons
   * are registered.
   */
  private synchronized boolean tryRegisterComparison(UUID comparisonId) {
    releaseExpiredComparisons();
    if (!comparisons.containsKey(comparisonId) && comparisons.size() == MAX_COMPARISONS) {
      return false;
    }
    comparisons.computeIfAbsent(comparisonId, unused -> new ActiveComparison(runtime));
    return true;
  }

  /** Returns whether the comparison is registered and has not expired. */
  private synchronized boolean isComparisonActive(UUID comparisonId) {
    return comparisons.containsKey(comparisonId);
  }

  /**
   * Returns the copy of the replicated state that was made for a comparison. Returns null if the
   * copy has not been made yet or was already released.
   */
  private synchronized @Nullable ReplicatedStateCopy find(UUID comparisonId) {
    ActiveComparison known = comparisons.get(comparisonId);
    if (known == null) {
      return null;
    }
    known.usedNanos = runtime.nanoTime();
    return known.frozen;
  }

  private synchronized void releaseComparison(UUID comparisonId) {
    comparisons.remove(comparisonId);
  }

  /** Releases the copies that have been unused for a minute. Call periodically. */
  synchronized void releaseExpiredComparisons() {
    long now = runtime.nanoTime();
    comparisons.values().removeIf(each -> now - each.usedNanos > IDLE_TIMEOUT.toNanos());
  }

  /**
   * Copies the replicated state if the applied log entry belongs to a registered comparison. Runs
   * on the thread that applies log entries, so the copy matches this log index exactly.
   */
  @Override
  public synchronized void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (comparisons.isEmpty() || !(entry instanceof Entry.Mark mark)) {
      return;
    }
    ActiveComparison known = comparisons.get(mark.request());
    if (known != null && known.frozen == null) {
      known.frozen = new ReplicatedStateCopy(table.copy(), describeReplicationMetadata());
    }
  }

  private String describeReplicationMetadata() {
    return "epoch "
        + table.epoch()
        + ", ingester "
        + table.ingester()
        + ", batch "
        + table.sequence()
        + ", started "
        + table.startedFeeds()
        + ", stopped "
        + table.stoppedFeeds();
  }
}
