package io.ssyncd.sink.haproxy;

import io.ssyncd.node.FencedException;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.KeyName;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.haproxy.HaproxyConfig;
import io.ssyncd.source.haproxy.LocalEntry;
import io.ssyncd.source.haproxy.PeerWriter;
import io.ssyncd.source.haproxy.StickEntry;
import io.ssyncd.source.haproxy.StickEntryCodec;
import io.ssyncd.source.haproxy.TableLayout;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** One write to one stick table. Confined to the thread of its {@link PeerWriter}. */
final class StickTableWrite {
  private static final int ENTRIES_PER_CHUNK = 1024;

  /**
   * The parameters that all tables of a write share.
   *
   * @param preferLocal whether HAProxy's version of an entry wins if the times are too close to
   *     tell
   * @param remaining counts down the records that have yet to be compared
   */
  record Context(
      HaproxyConfig config,
      PeerWriter haproxy,
      WriteOrder order,
      boolean preferLocal,
      AtomicLong remaining) {}

  private final Context context;
  private final PeerWriter haproxy;
  private final TableView state;
  private final Scope scope;
  private final TableLayout layout;
  private final ScopeReport.Tally tally;
  private List<SessionRecord> records = List.of();

  /** The indexes of the {@link #records} that were sent. */
  private final BitSet sent = new BitSet();

  private long steps;
  private long nowMs;

  StickTableWrite(Context context, Scope scope, TableLayout layout) {
    this.context = context;
    this.haproxy = context.haproxy();
    this.state = context.order().table();
    this.scope = scope;
    this.layout = layout;
    this.tally = new ScopeReport.Tally(scope);
  }

  /** Writes or erases the given keys, which the cluster has changed. */
  void writeChanged(List<OpaqueKey> keys)
      throws IOException, InterruptedException, FencedException {
    long present = 0;
    for (OpaqueKey key : keys) {
      step();
      SessionRecord record = state.get(key);
      if (record == null) {
        eraseDeleted(key);
      } else {
        present++;
        write(record);
      }
    }
    tally.unchanged(Math.max(0, state.counts().getOrDefault(scope, 0) - present));
  }

  /** Erases the local copy of a record that the cluster has deleted, unless it was used since. */
  private void eraseDeleted(OpaqueKey key) throws IOException, InterruptedException {
    LocalEntry local = haproxy.get(key);
    if (local != null && local.entry().usedMs() <= state.droppedAtMs(key).orElse(Long.MAX_VALUE)) {
      erase(local);
    }
  }

  /** Compares the whole table. The most recent clients come first, because they return first. */
  void writeAll(List<OpaqueKey> changedKeys)
      throws IOException, InterruptedException, FencedException {
    Iterator<OpaqueKey> localKeys = haproxy.keys(scope);
    records = state.records(scope);
    long startMs = context.config().nowMs();
    long[] ageAndIndex = new long[records.size()];
    int count = 0;
    for (SessionRecord record : records) {
      step();
      // Whole seconds keep most accesses to the packed records sequential.
      long ageSeconds = Math.min(Math.max(0, startMs - record.usedMs()) / 1000, Integer.MAX_VALUE);
      ageAndIndex[count] = (ageSeconds << Integer.SIZE) | count;
      count++;
    }
    Arrays.sort(ageAndIndex);
    for (long each : ageAndIndex) {
      step();
      if (write(records.get((int) each))) {
        sent.set((int) each);
      }
    }
    for (OpaqueKey key : changedKeys) {
      step();
      if (state.get(key) == null) {
        eraseDeleted(key);
      }
    }
    while (localKeys.hasNext()) {
      step();
      eraseIfStale(localKeys.next());
    }
  }

  private void eraseIfStale(OpaqueKey key) throws IOException, InterruptedException {
    LocalEntry local = state.get(key) == null ? haproxy.get(key) : null;
    if (local != null && local.mustBeErased(state, context.preferLocal())) {
      erase(local);
    } else if (local != null) {
      tally.extra(1);
    }
  }

  private void erase(LocalEntry local) throws IOException, InterruptedException {
    OpaqueKey key = local.entry().key();
    if (!local.isErasable() || local.entry().isExpiredAt(nowMs)) {
      return;
    }
    tally.removed(1);
    if (context.order().dryRun()) {
      tally.planned("remove", () -> describe(key));
    } else {
      haproxy.erase(key);
    }
  }

  /** Returns whether the record was sent. */
  private boolean write(SessionRecord record) throws IOException, InterruptedException {
    context.remaining().decrementAndGet();
    StickEntry replicated = StickEntryCodec.decode(record, layout);
    if (replicated != null && isExpiredAt(replicated, nowMs)) {
      tally.refused(Reason.EXPIRED, () -> describe(record.key()));
      return false;
    }
    if (replicated == null || !layout.accepts(replicated)) {
      tally.refused(Reason.TYPE_DIFFERS, () -> describe(record.key()));
      return false;
    }
    StickEntry needed = convertIfNeeded(replicated, /* replacePlaceholder= */ true);
    if (needed == null) {
      tally.unchanged(1);
      return false;
    }
    tally.applied(1);
    if (context.order().dryRun()) {
      tally.planned("write", () -> describe(record.key()));
      return false;
    }
    haproxy.put(needed, nowMs);
    return true;
  }

  private boolean isExpiredAt(StickEntry replicated, long timeMs) {
    return replicated.isExpiredAt(timeMs) || replicated.convertTo(layout, null).isExpiredAt(timeMs);
  }

  /** Returns the entry in the local layout, or null if HAProxy has it or a newer version. */
  private @Nullable StickEntry convertIfNeeded(StickEntry replicated, boolean replacePlaceholder) {
    LocalEntry local = haproxy.get(replicated.key());
    StickEntry converted = replicated.convertTo(layout, local == null ? null : local.entry());
    if (local == null
        || (replacePlaceholder && haproxy.tables().isPlaceholder(local.entry(), converted))) {
      return converted;
    }
    // The HAProxy of a new leader or a lone balancer may have served clients while its daemon was
    // down.
    boolean mayHaveServed = context.order().promotion() || state.isLastKnown();
    boolean preferLocal = context.preferLocal() || (mayHaveServed && local.wasUsedAtUnknownTime());
    return local.isOutdatedBy(converted, preferLocal) ? converted : null;
  }

  boolean needsReadBack() {
    return !sent.isEmpty();
  }

  /**
   * Counts the records that HAProxy lacks after a read-back. A full table silently drops updates or
   * evicts other entries, so this includes the records that needed no write.
   */
  void verify() throws InterruptedException, FencedException {
    int index = 0;
    for (SessionRecord record : records) {
      step();
      StickEntry entry = StickEntryCodec.decode(record, layout);
      if (entry != null
          && layout.accepts(entry)
          && !isExpiredAt(entry, nowMs + 2 * LocalEntry.TIME_TOLERANCE_MS)
          && convertIfNeeded(entry, /* replacePlaceholder= */ false) != null
          && state.get(entry.key()) != null) {
        tally.applied(sent.get(index) ? -1 : 0).unchanged(sent.get(index) ? 0 : -1);
        tally.refused(Reason.TABLE_FULL, () -> describe(record.key()));
      }
      index++;
    }
  }

  ScopeReport report() {
    return tally.report();
  }

  private void step() throws InterruptedException, FencedException {
    if (steps++ % ENTRIES_PER_CHUNK != 0) {
      return;
    }
    haproxy.yieldToLink();
    WriteOrder.Fence fence = context.order().fence();
    if (!fence.holds()) {
      throw new FencedException(scope + ": the write stopped because " + fence.why());
    }
    // A forward step of the clock must not make the records expire.
    HaproxyConfig config = context.config();
    nowMs = config.nowMs() - config.clock().sumRecentForwardClockStepsMs(layout.expireMs());
  }

  private static String describe(SessionKey key) {
    return "entry " + KeyName.of(key);
  }
}
