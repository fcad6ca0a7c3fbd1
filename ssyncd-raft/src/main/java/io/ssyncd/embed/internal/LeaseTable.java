package io.ssyncd.embed.internal;

import io.ssyncd.log.io.Checksums;
import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The replicated leases. The table contains no deadlines: every batch of a holder renews all its
 * leases, and a lease ends only through a log entry. Only the log's thread writes, and the public
 * methods never block.
 */
public final class LeaseTable {
  /**
   * The token floor is the time in microseconds. It outruns the tokens of an earlier history, which
   * cannot grant a million leases a second, and stays below 2^53 until the year 2255.
   */
  private static final long TOKENS_PER_MS = 1000;

  /**
   * A lease that is held.
   *
   * @param holder the writer ID of one run of one member
   * @param request see {@link LeaseCommand.Acquire}
   */
  public record Grant(Bytes name, long token, long holder, long request, long ttlMs) {
    /** Returns the grant's form in a snapshot. */
    byte[] encode() {
      ByteBuffer to = ByteBuffer.allocate(Short.BYTES + name.length() + 4 * Long.BYTES);
      MapBatch.writeBytes(name, to);
      return to.putLong(token).putLong(holder).putLong(request).putLong(ttlMs).array();
    }

    private long checksum() {
      return Integer.toUnsignedLong(Checksums.crc32c(encode()));
    }
  }

  /**
   * A writer that holds at least one lease.
   *
   * @param sequence its last applied batch
   * @param silentMs the longest silence since that batch that a checkpoint has recorded. A stored
   *     snapshot from before 1.3.0 lacks it, so it must affect neither the digest nor any result.
   */
  public record Holder(long writer, long sequence, long shortestTtlMs, long silentMs) {}

  /** One object, so that no reader attributes an earlier batch's silence to a later batch. */
  private record LastBatch(long sequence, long silentMs) {}

  /**
   * A holder's form in a snapshot.
   *
   * @param remainingMs its shortest time to live, less its recorded silence.
   */
  record SavedHolder(long writer, long sequence, long remainingMs) {}

  /** A point-in-time copy, for a snapshot. */
  record Copy(History history, long lastToken, List<SavedHolder> holders, List<Grant> grants) {}

  private static final class Holdings {
    final NavigableSet<Grant> byTtl =
        new TreeSet<>(Comparator.comparingLong(Grant::ttlMs).thenComparingLong(Grant::token));
    volatile LastBatch last;
    volatile long shortestTtlMs = Long.MAX_VALUE;

    Holdings(long sequence) {
      last = new LastBatch(sequence, 0);
    }

    Holder describe(long writer) {
      LastBatch batch = last;
      return new Holder(writer, batch.sequence(), shortestTtlMs, batch.silentMs());
    }
  }

  private final Map<Bytes, Grant> grants = new ConcurrentHashMap<>();
  private final Map<Long, Holdings> holders = new ConcurrentHashMap<>();
  private final AtomicLong revocations = new AtomicLong();
  private final AtomicLong checksums = new AtomicLong();

  private volatile History history = History.NONE;
  private volatile long lastToken;
  private volatile Consumer<Bytes> releaseListener = name -> {};

  public @Nullable Grant get(Bytes name) {
    return grants.get(name);
  }

  public int size() {
    return grants.size();
  }

  public List<Holder> holders() {
    return holders.entrySet().stream()
        .map(each -> each.getValue().describe(each.getKey()))
        .toList();
  }

  /** Returns a number that changes after leases have ended without their holder's request. */
  public long revocations() {
    return revocations.get();
  }

  /**
   * Reports each released lease on the log's thread. All others end with a {@link #revocations
   * revocation}.
   */
  public void onRelease(Consumer<Bytes> listener) {
    releaseListener = listener;
  }

  /** Renews the writer's leases. Call this before applying the commands of a batch. */
  void beginBatch(MapBatch batch) {
    if (batch.history().isKnown() && !batch.history().equals(history)) {
      beginHistory(batch.history(), batch.nowMs());
    }
    Holdings holdings = holders.get(batch.writer());
    if (holdings != null) {
      holdings.last = new LastBatch(batch.sequence(), 0);
    }
  }

  /**
   * Lost entries may have granted tokens above {@link #lastToken}. Only a restore drops the leases,
   * because in any other case a surviving member may still hold one.
   */
  private void beginHistory(History next, long nowMs) {
    lastToken = Math.max(lastToken, nowMs * TOKENS_PER_MS);
    if (next.restoredIndex() != history.restoredIndex()) {
      grants.clear();
      holders.clear();
      checksums.set(0);
      revocations.incrementAndGet();
    }
    history = next;
  }

  MapCommand.Result apply(LeaseCommand command, MapBatch batch) {
    if (command instanceof LeaseCommand.Acquire acquire) {
      return acquire(acquire, batch);
    }
    if (command instanceof LeaseCommand.Release release) {
      Grant grant = get(release.name());
      if (grant == null
          || grant.holder() != batch.writer()
          || grant.request() != release.request()) {
        return MapCommand.Result.CONDITION_FAILED;
      }
      remove(grant);
      releaseListener.accept(grant.name());
      return MapCommand.Result.DONE;
    }
    return expire((LeaseCommand.Expire) command);
  }

  private MapCommand.Result acquire(LeaseCommand.Acquire command, MapBatch batch) {
    if (grants.containsKey(command.name())) {
      return MapCommand.Result.CONDITION_FAILED;
    }
    if (grants.size() >= command.maxLeases()) {
      return MapCommand.Result.TOO_MANY_LEASES;
    }
    long token = lastToken + 1;
    lastToken = token;
    add(
        new Grant(command.name(), token, batch.writer(), command.request(), command.ttlMs()),
        batch.sequence());
    return MapCommand.Result.DONE;
  }

  private MapCommand.Result expire(LeaseCommand.Expire command) {
    Holdings holdings = holders.get(command.holder());
    if (holdings == null || holdings.last.sequence() != command.sequence()) {
      return MapCommand.Result.CONDITION_FAILED;
    }
    if (command.silentMs() < holdings.shortestTtlMs) {
      holdings.last =
          new LastBatch(command.sequence(), Math.max(holdings.last.silentMs(), command.silentMs()));
      return MapCommand.Result.DONE;
    }
    while (!holdings.byTtl.isEmpty() && holdings.shortestTtlMs <= command.silentMs()) {
      remove(holdings.byTtl.first());
    }
    revocations.incrementAndGet();
    return MapCommand.Result.DONE;
  }

  private void add(Grant grant, long sequence) {
    Holdings holdings = holders.computeIfAbsent(grant.holder(), writer -> new Holdings(sequence));
    holdings.byTtl.add(grant);
    holdings.shortestTtlMs = holdings.byTtl.first().ttlMs();
    grants.put(grant.name(), grant);
    checksums.addAndGet(grant.checksum());
  }

  private void remove(Grant grant) {
    grants.remove(grant.name());
    checksums.addAndGet(-grant.checksum());
    Holdings holdings = Objects.requireNonNull(holders.get(grant.holder()));
    holdings.byTtl.remove(grant);
    if (holdings.byTtl.isEmpty()) {
      holders.remove(grant.holder());
    } else {
      holdings.shortestTtlMs = holdings.byTtl.first().ttlMs();
    }
  }

  /** Returns 0 until format 2 is used, so that stored snapshots of format 1 keep their digest. */
  long digest() {
    return checksums.get() + lastToken;
  }

  Copy copy() {
    List<SavedHolder> saved =
        holders().stream()
            .map(
                each ->
                    new SavedHolder(
                        each.writer(), each.sequence(), each.shortestTtlMs() - each.silentMs()))
            .toList();
    return new Copy(history, lastToken, saved, List.copyOf(grants.values()));
  }

  /** Fills an empty table. */
  void restore(Copy copy) {
    history = copy.history();

    lastToken = copy.lastToken();
    copy.grants().forEach(grant -> add(grant, 0));
    for (SavedHolder holder : copy.holders()) {
      Holdings holdings = Objects.requireNonNull(holders.get(holder.writer()));
      holdings.last =
          new LastBatch(holder.sequence(), holdings.shortestTtlMs - holder.remainingMs());
    }
  }
}
