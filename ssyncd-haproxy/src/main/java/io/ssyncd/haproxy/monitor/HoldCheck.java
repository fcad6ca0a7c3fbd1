package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.admin.HoldCoverage;
import io.ssyncd.haproxy.admin.ProxySection;
import io.ssyncd.haproxy.admin.TransferPath;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.source.readiness.Findings;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Reports the frontends that use what this member replicates before they hold their clients, and a
 * peer socket that the old process cannot find at a reload.
 *
 * <p>The result is a notice. All balancers usually have the same file, so a failover would not
 * help, and the gap exists only while a process starts. Not thread-safe.
 */
final class HoldCheck {
  private static final int MAX_DESCRIBED = 3;

  private final HaproxyConfig config;
  private List<Object> inputs = List.of();
  private List<String> gaps = List.of();

  HoldCheck(HaproxyConfig config) {
    this.config = config;
  }

  void run(
      List<ProxySection> sections, Set<String> sharedTables, Set<Scope> overridden, Findings to) {
    List<Object> current = List.of(sections, sharedTables, overridden);
    if (!current.equals(inputs)) {
      inputs = current;
      gaps =
          HoldCoverage.findGaps(
              sections,
              resource ->
                  switch (resource.type()) {
                    case TABLE ->
                        sharedTables.contains(resource.name()) && isFilled(resource.name());
                    case FILE -> contains(overridden, Kind.HAPROXY_MAP, resource.name());
                    case SERVERS -> contains(overridden, Kind.HAPROXY_SERVER, resource.name());
                  });
    }
    if (!gaps.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_HOLD_MISSING,
          "After a reload or restart, HAProxy serves clients before ssyncd has restored their"
              + " state. "
              + gaps.stream().limit(MAX_DESCRIBED).collect(Collectors.joining(" "))
              + (gaps.size() > MAX_DESCRIBED
                  ? " In total, " + gaps.size() + " frontends are affected."
                  : ""),
          Readiness.READY);
    }
  }

  void checkTransfer(Optional<TransferPath> broken, Set<String> sharedTables, Findings to) {
    if (broken.isPresent() && sharedTables.stream().anyMatch(this::isFilled)) {
      to.add(
          HaproxyWarning.HAPROXY_HOLD_MISSING,
          broken.get().describe(config.name()),
          Readiness.READY);
    }
  }

  private boolean isFilled(String table) {
    return config.isReplicated(table) || config.isSummed(table) || config.holdsSums(table);
  }

  private static boolean contains(Set<Scope> scopes, Kind kind, String name) {
    return Lists.any(scopes, scope -> scope.kind() == kind && scope.name().equals(name));
  }
}
