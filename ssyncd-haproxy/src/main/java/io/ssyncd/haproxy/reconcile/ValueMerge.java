package io.ssyncd.haproxy.reconcile;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableLayout;
import org.jspecify.annotations.Nullable;

/**
 * Merges the tags, counters and rates of entries with one layout. Pure.
 *
 * <p><b>Of two values, the one with the higher {@linkplain StickEntry#versionAt version} wins. Of
 * two counts with the same version, the higher one wins.</b> A change can therefore arrive twice,
 * late, and by any path. It never undoes a later decision, and a count from before a reset never
 * returns.
 */
final class ValueMerge {
  private ValueMerge() {}

  /**
   * Finds the decisions in HAProxy's entry, gives them versions, and merges the entry with the
   * replicated one. The result has the server and the last use of the local entry.
   */
  static StickEntry mergeLocal(Observation.Changed change, @Nullable StickEntry replicated) {
    StickEntry local = change.local();
    Base.Lineage lineage = change.base().lineage();
    StickEntry base = change.base().entry();
    if (base == null) {
      base = StickEntry.blank(local.key(), local.layout(), local.usedMs());
    }
    boolean undated = change.version() == Observation.Changed.UNDATED;
    long[] values = local.values.clone();
    long[] versions = new long[values.length];
    for (TableLayout.Field field : local.layout().fields) {
      for (int i = field.offset(); i < field.end(); i += field.type().width()) {
        Value at = new Value(field, i, local.usedMs());
        boolean decided = isDecision(at, lineage, base, local, replicated);
        long version = decided ? change.version() : base.versionAt(i);
        if (decided && undated) {
          version = base.versionAt(i) + 1;
        } else if (decided
            && replicated != null
            && at.isSame(replicated, base)
            && (change.live() || lineage != Base.Lineage.CREATED)) {
          // HAProxy had the replicated value, so this decision is the later one, whatever the
          // clocks say.
          version = Math.max(version, replicated.versionAt(i) + 1);
        }
        versions[i] = version;
        if (replicated == null || (decided && version > replicated.versionAt(i))) {
          continue;
        }
        versions[i] = replicated.versionAt(i);
        boolean decidedSinceBase =
            lineage == Base.Lineage.UNKNOWN
                ? versions[i] != 0
                : undated && versions[i] > base.versionAt(i);
        if (decided || decidedSinceBase || !keepsLocal(at, lineage, base, local, replicated)) {
          at.copy(replicated, values);
        }
      }
    }
    return local.withValues(values, versions);
  }

  private static boolean isDecision(
      Value at,
      Base.Lineage lineage,
      StickEntry base,
      StickEntry local,
      @Nullable StickEntry replicated) {
    return switch (lineage) {
      case KEPT -> at.isTag() ? !at.isSame(local, base) : at.isLower(local, base);
      case CLEARED -> at.isTag() ? !at.isZero(local) || !at.isZero(base) : at.isLower(local, base);
      // A rule that sets a tag in a new entry does not know of the ban that the tag had.
      case CREATED, MAYBE_RECREATED ->
          at.isTag()
              && !at.isSame(local, base)
              && !at.isZero(local)
              && (replicated == null
                  || at.isZero(replicated)
                  || (!at.isZero(base) && at.isHigher(local, base)));
      case UNKNOWN -> false;
    };
  }

  /** Decides about a local value that is no decision. */
  private static boolean keepsLocal(
      Value at, Base.Lineage lineage, StickEntry base, StickEntry local, StickEntry replicated) {
    if (at.isTag()) {
      return lineage == Base.Lineage.UNKNOWN && at.isZero(replicated);
    }
    if (at.isSame(replicated, base)) {
      return !at.isLower(local, base);
    }
    boolean missedReset = replicated.versionAt(at.index()) != 0 && at.isLower(replicated, base);
    return !missedReset && !at.isSame(local, base) && at.isHigher(local, replicated);
  }

  /**
   * Applies the values in which an entry differs from its base. The result has the server of the
   * held entry, and the later use of the two.
   */
  static StickEntry mergeRemote(StickEntry entry, @Nullable StickEntry base, StickEntry held) {
    long usedMs = Math.max(entry.usedMs(), held.usedMs());
    long[] values = held.values.clone();
    long[] versions = new long[values.length];
    for (TableLayout.Field field : entry.layout().fields) {
      for (int i = field.offset(); i < field.end(); i += field.type().width()) {
        Value at = new Value(field, i, usedMs);
        versions[i] = held.versionAt(i);
        if (replaces(at, entry, base, held)) {
          at.copy(entry, values);
          versions[i] = Math.max(versions[i], entry.versionAt(i));
        }
      }
    }
    return held.withValues(values, versions).withUsedMs(usedMs);
  }

  private static boolean replaces(
      Value at, StickEntry entry, @Nullable StickEntry base, StickEntry held) {
    long version = entry.versionAt(at.index());
    long heldVersion = held.versionAt(at.index());
    boolean decided = version > (base == null ? 0 : base.versionAt(at.index()));
    if (version < heldVersion || (base != null && !decided && at.isSame(entry, base))) {
      return false;
    }
    if (decided && version > heldVersion) {
      return true;
    }
    if (at.isTag()) {
      return decided ? at.isHigher(entry, held) : at.isZero(held);
    }
    return (base != null && !decided && at.isSame(held, base)) || at.isHigher(entry, held);
  }

  /** Compares one tag, counter or rate of several entries at one time. */
  private record Value(TableLayout.Field field, int index, long timeMs) {
    boolean isTag() {
      return field.type().isTag();
    }

    boolean isZero(StickEntry entry) {
      return entry.values[index] == 0;
    }

    /** The start of a rate's period is calculated from its age, so it varies between reports. */
    boolean isSame(StickEntry one, StickEntry other) {
      return field.type().isRate()
          ? one.values[index + 1] == other.values[index + 1]
              && one.values[index + 2] == other.values[index + 2]
              && Math.abs(one.values[index] - other.values[index]) <= field.periodMs() / 2
          : one.values[index] == other.values[index];
    }

    /** A rate must have halved, which no error in its period's start explains. */
    boolean isLower(StickEntry one, StickEntry other) {
      return field.type().isRate()
          ? 2 * rate(one) + 1 < rate(other) && !isSame(one, other)
          : Long.compareUnsigned(one.values[index], other.values[index]) < 0;
    }

    /** Of two rates that are equal apart from that error, the later report wins. */
    boolean isHigher(StickEntry one, StickEntry other) {
      if (!field.type().isRate()) {
        return Long.compareUnsigned(one.values[index], other.values[index]) > 0;
      }
      long rate = rate(one);
      return rate + (one.usedMs() > other.usedMs() ? 2 + rate / 100 : 0) > rate(other);
    }

    private long rate(StickEntry entry) {
      return entry.rateAt(timeMs, field, index);
    }

    void copy(StickEntry from, long[] to) {
      System.arraycopy(from.values, index, to, index, field.type().width());
    }
  }
}
