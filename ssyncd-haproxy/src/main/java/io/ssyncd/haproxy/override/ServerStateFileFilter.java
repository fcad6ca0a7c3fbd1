package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.stream.Collectors;

/**
 * Recognises the values that a new process has loaded from {@code server-state-file}. They are no
 * operator's changes, and an outdated file would otherwise revive an old state on all balancers.
 */
final class ServerStateFileFilter {
  /** Covers the rounding of ages, and the time between saving the file and the last read. */
  private static final long TOLERANCE_SECONDS = 3;

  private final Set<String> trackedBackends;
  private final Map<String, ServerRow> lastRows = new HashMap<>();

  /**
   * @param trackedBackends the backends whose changes ssyncd has followed in the previous process
   * @param lastRows that process's servers, if it was read at the reload
   */
  ServerStateFileFilter(Set<String> trackedBackends, List<ServerRow> lastRows) {
    this.trackedBackends = trackedBackends;
    lastRows.forEach(row -> this.lastRows.put(row.fullName(), row));
  }

  /** Returns whether a previous process has run long enough to tell a new file from its own. */
  static boolean isComparable(AdminSocket.ProcessInfo previous) {
    return previous.uptime().toSeconds() > 2 * TOLERANCE_SECONDS;
  }

  /** Returns a test of whether a setting at the first read of a process may come from the file. */
  BiPredicate<ServerRow, String> forFirstRead(
      List<ServerRow> rows, AdminSocket.ProcessInfo process) {
    // The file restores the age that each state had when the file was saved.
    long uptime = process.uptime().toSeconds();
    List<ServerRow> restored =
        rows.stream()
            .filter(row -> row.secondsSinceChange() >= uptime + TOLERANCE_SECONDS)
            .toList();
    Set<String> restoredBackends =
        restored.stream().map(ServerRow::backend).collect(Collectors.toSet());
    boolean savedAtReload =
        restored.stream()
            .anyMatch(
                row -> {
                  ServerRow last = lastRows.get(row.fullName());
                  return last != null
                      && Math.abs(row.secondsSinceChange() - last.secondsSinceChange())
                          <= TOLERANCE_SECONDS;
                });
    return (row, setting) -> {
      ServerRow last = lastRows.get(row.fullName());
      // A backend need not use the file. A new state resets the age that would show it, but a new
      // weight does not.
      return !restored.isEmpty()
          && (setting.equals(ServerSetting.STATE) || restoredBackends.contains(row.backend()))
          && trackedBackends.contains(row.backend())
          && (savedAtReload
              ? last != null && last.valueOf(setting).equals(row.valueOf(setting))
              : row.secondsSinceChange() + 1 >= uptime);
    };
  }
}
