package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.TableMirror;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Infers which entries one HAProxy process has evicted, because HAProxy does not report that. A
 * full table evicts its least recently used entries, in batches of up to 1/256 of its {@code size}.
 *
 * <p>An evicted entry is neither restored nor erased elsewhere. Restoring it would evict another
 * entry, and the other balancers evict by themselves. The exception is a table that is smaller than
 * another balancer's: its losses count as missing entries, so that the status reports it.
 *
 * <p>The public methods are thread-safe, and the others need the connection's lock.
 */
public final class Evictions {
  /** HAProxy's order is only roughly that of the last uses, so a mirror keeps this much more. */
  private static final int MIRROR_SLACK_DIVISOR = 8;

  private static final int MIN_MIRROR_SLACK = 64;

  private volatile Map<Scope, Integer> sizeLimits = Map.of();
  private volatile Set<Scope> smallerThanElsewhere = Set.of();
  private volatile Set<String> nopurge = Set.of();

  /** The tables that have had a surplus since {@link #takeTablesInFlux}. */
  private Set<Scope> trimmed = new HashSet<>();

  /** A cached result of {@link #evictableUpToMs}, and the mirror's changes at that time. */
  private record Evictable(long upToMs, long changes) {}

  private final Map<Scope, Evictable> evictable = new HashMap<>();

  /** Sets the {@code size} of the tables, which only the admin socket shows. */
  public void setSizeLimits(Map<Scope, Integer> limits) {
    sizeLimits = Map.copyOf(limits);
  }

  /** Names the tables for which another balancer has more room. */
  public void setSmallerThanElsewhere(Set<Scope> scopes) {
    smallerThanElsewhere = Set.copyOf(scopes);
  }

  /** Names the tables that refuse new entries instead of evicting. */
  public void setNopurge(Set<String> tables) {
    nopurge = Set.copyOf(tables);
  }

  /** Returns the table's {@code size}, or {@link Integer#MAX_VALUE} if it is unknown. */
  public int sizeLimit(Scope scope) {
    return sizeLimits.getOrDefault(scope, Integer.MAX_VALUE);
  }

  boolean knowsSizes() {
    return !sizeLimits.isEmpty();
  }

  boolean isSmallerThanElsewhere(Scope scope) {
    return smallerThanElsewhere.contains(scope);
  }

  public boolean isNopurge(Scope scope) {
    return nopurge.contains(scope.name());
  }

  /** Returns whether a table with this many entries may evict, or may have done so. */
  public boolean isNearlyFull(Scope scope, long entries) {
    return entries >= sizeLimit(scope) * 0.9;
  }

  /** Returns whether a table with this many entries makes room by evicting. */
  public boolean isEvicting(Scope scope, long entries) {
    return isNearlyFull(scope, entries) && !isNopurge(scope);
  }

  /**
   * Returns the keys that a table must have evicted, once there are many. The caller drops them, so
   * that the mirror follows the table's size and not the number of new keys.
   *
   * @param refilling whether a full write is running, which can add a whole table's entries
   */
  List<OpaqueKey> findSurplus(TableMirror mirror, boolean refilling) {
    Scope scope = mirror.definition.scope();
    long limit = sizeLimit(scope);
    long slack = Math.max(MIN_MIRROR_SLACK, limit / MIRROR_SLACK_DIVISOR);
    long keep = (refilling ? 2 * limit : limit) + slack;
    if (mirror.size() <= keep + slack || isNopurge(scope)) {
      return List.of();
    }
    trimmed.add(scope);
    return mirror.keysBeyondNewest((int) keep);
  }

  /**
   * Returns the latest use of an entry that the table may have evicted, or {@link Long#MIN_VALUE}.
   * Almost a whole table of entries must have been used after such an entry. The mirror keeps them
   * until the next check, even if they have been evicted too.
   */
  long evictableUpToMs(TableMirror mirror) {
    Scope scope = mirror.definition.scope();
    if (!isEvicting(scope, mirror.size())) {
      return Long.MIN_VALUE;
    }
    if (mirror.definition.layout().expireMs() == 0) {
      return Long.MAX_VALUE;
    }
    int limit = sizeLimit(scope);
    Evictable known = evictable.get(scope);
    if (known == null || mirror.changes - known.changes() > limit / 20) {
      known =
          new Evictable(
              mirror.lastUseAtRank(Math.max(1, (int) (limit * 0.8))) + LocalEntry.TIME_TOLERANCE_MS,
              mirror.changes);
      evictable.put(scope, known);
    }
    return known.upToMs();
  }

  /** Returns the tables that have evicted a large share of their entries since the last call. */
  Set<Scope> takeTablesInFlux() {
    Set<Scope> taken = trimmed;
    trimmed = new HashSet<>();
    return taken;
  }

  /**
   * Returns the latest use of a missing entry that counts as evicted, or {@link Long#MIN_VALUE}.
   * That needs a table that has exceeded its size and is still full. Call at the end of a check,
   * before the missing entries are removed.
   *
   * @param deletesOthers whether the other missing entries count as cleared. Only an entry that no
   *     longer fits is then evicted, so that no lifted ban returns. Otherwise they are restored,
   *     and the older half of the table is not worth that.
   */
  long evictedUpToMs(TableMirror mirror, boolean deletesOthers) {
    Scope scope = mirror.definition.scope();
    int limit = sizeLimit(scope);
    return mirror.size() > limit
            && !isSmallerThanElsewhere(scope)
            && isEvicting(scope, mirror.seenCount())
        ? mirror.lastUseAtRank((deletesOthers ? limit : limit / 2) + 1)
        : Long.MIN_VALUE;
  }

  /**
   * Returns the time before which a record is too old to be written, because it would displace a
   * newer entry. Returns {@link Long#MIN_VALUE} if the table has room.
   */
  public long fullSinceMs(TableMirror mirror) {
    Scope scope = mirror.definition.scope();
    int limit = sizeLimit(scope);
    return isNopurge(scope) ? Long.MIN_VALUE : mirror.lastUseAtRank(limit - limit / 128);
  }
}
