package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.Backends;
import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The sizes and the numbers of entries that {@code show table} lists, and the tables that HAProxy
 * does not share with ssyncd. The queries are thread-safe. The other methods need the lock of the
 * {@link AdminClient}.
 */
final class TableListing {
  private static final Pattern TABLE =
      Pattern.compile("(?m)^# table: (\\S+), type: \\S+, size: ?(\\d{1,10}), used: ?(\\d{1,10})");

  private volatile List<String> unsharedTables = List.of();
  private volatile List<String> disabledTables = List.of();
  private String sectionName = "";
  private String tablesOutput = "";
  private Map<Scope, Long> entryCounts = Map.of();

  /** Returns the stick tables that do not use ssyncd's {@code peers} section. */
  List<String> unsharedTables() {
    return unsharedTables;
  }

  /** Returns those {@link #unsharedTables} whose proxies are {@code disabled}. */
  List<String> disabledTables() {
    return disabledTables;
  }

  /** Sets the name of ssyncd's {@code peers} section, which precedes the names of its tables. */
  void setSectionName(String name) {
    sectionName = name;
  }

  void forgetUnsharedTables() {
    unsharedTables = List.of();
  }

  /** Passes the output of {@code show table} on to the tables. */
  void update(LocalTables tables, String output, boolean isNewProcess) {
    if (isNewProcess || !output.equals(tablesOutput)) {
      tablesOutput = output;
      parse(tables, isNewProcess);
    }
    tables.onEntriesCounted(entryCounts);
  }

  private void parse(LocalTables tables, boolean isNewProcess) {
    Map<Scope, Long> counts = new HashMap<>();
    Map<Scope, Integer> sizes = new HashMap<>();
    Set<String> unshared = new TreeSet<>();
    Set<String> shared = tables.sharedNames();
    for (Matcher table = TABLE.matcher(tablesOutput); table.find(); ) {
      String listed = table.group(1);
      String name =
          listed.startsWith(sectionName + "/") ? listed.substring(sectionName.length()) : listed;
      if (shared.contains(name)) {
        long size = Math.min(Long.parseLong(table.group(2)), Integer.MAX_VALUE);
        sizes.put(new Scope(Kind.HAPROXY, name), (int) size);
        counts.put(new Scope(Kind.HAPROXY, name), Long.parseLong(table.group(3)));
      } else {
        unshared.add(name);
      }
    }
    // During a reload, a poll can reach the next process, whose tables may have other sizes.
    if (isNewProcess) {
      unsharedTables = List.copyOf(unshared);
      tables.evictions.setSizeLimits(sizes);
    }
    entryCounts = Map.copyOf(counts);
  }

  void findDisabledTables(AdminSocket socket) throws IOException, InterruptedException {
    Set<String> enabled = unsharedTables.isEmpty() ? Set.of() : Backends.listEnabledProxies(socket);
    // Only the table of a peers section has a slash in its name.
    disabledTables =
        unsharedTables.stream()
            .filter(table -> !table.contains("/") && !enabled.contains(table))
            .toList();
  }
}
