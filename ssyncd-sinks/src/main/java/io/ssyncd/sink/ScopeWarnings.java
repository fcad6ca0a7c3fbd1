package io.ssyncd.sink;

import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BiPredicate;

/**
 * Tracks the warnings that arise while replicated records are written to xt_recent tables or
 * nftables maps. A warning stays until a later write of the same table or map no longer raises it,
 * or until its cause is gone. Only one thread may write, but any thread may call {@link #all}.
 */
public final class ScopeWarnings {

  private final Kind kind;
  private final SortedMap<WarningKey, Warning> warnings = new ConcurrentSkipListMap<>();

  /** The warnings that the current write has raised so far. */
  private final SortedMap<WarningKey, Warning> found = new TreeMap<>();

  public ScopeWarnings(Kind kind) {
    this.kind = kind;
  }

  /** Identifies a warning by its code and table. An empty table name means all tables. */
  private record WarningKey(String code, String table) implements Comparable<WarningKey> {
    @Override
    public int compareTo(WarningKey other) {
      int tables = table.compareTo(other.table);
      return tables != 0 ? tables : code.compareTo(other.code);
    }
  }

  /** Starts collecting the warnings of a new write. */
  public void begin() {
    found.clear();
  }

  /**
   * Raises a warning during the current write.
   *
   * @param table the affected table or map, or empty if all are affected
   */
  public void warn(String code, String table, String text) {
    found.put(new WarningKey(code, table), new Warning(code, text));
  }

  /**
   * Marks the end of a write to the kernel, whether or not it succeeded. An earlier warning about a
   * written table or map is cleared, unless this write raised the warning again.
   */
  public void end(WriteOrder order) {
    warnings.putAll(found);
    warnings
        .keySet()
        .removeIf(old -> isWarningInScopeOfWrite(order, old) && !found.containsKey(old));
  }

  private boolean isWarningInScopeOfWrite(WriteOrder order, WarningKey warningKey) {
    return warningKey.table().isEmpty() || order.wants(new Scope(kind, warningKey.table()));
  }

  /**
   * Discards the warnings whose cause has disappeared, and returns the remaining warnings.
   *
   * @param isOver receives a warning's code and table name, and returns whether the cause has
   *     disappeared since the last write
   */
  public List<Warning> all(BiPredicate<String, String> isOver) {
    warnings.keySet().removeIf(old -> isOver.test(old.code(), old.table()));
    return List.copyOf(warnings.values());
  }
}
