package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.readiness.Findings;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Compares HAProxy's table definitions with the configuration and the replicated records. It reads
 * only the records' distinct headers.
 */
final class StickTableCheck {
  private StickTableCheck() {}

  /**
   * @param unshared HAProxy's other stick tables, as far as the admin socket shows them
   * @param disabled those of them that HAProxy cannot share, because their proxy is disabled
   */
  static void run(
      HaproxyConfig config,
      LocalTables tables,
      List<String> unshared,
      List<String> disabled,
      TableView state,
      OtherBalancers others,
      Findings to) {
    SortedSet<String> shared = tables.sharedNames();
    SortedSet<String> missing = new TreeSet<>(config.tables().findGlobsMatchingNoMap(shared));
    missing.remove("*");
    SortedSet<String> removed = new TreeSet<>();
    for (Scope scope : state.counts().keySet()) {
      TableLayout layout = tables.layout(scope);
      if (layout != null) {
        compareLayouts(scope, layout, state, to);
      } else if (scope.kind() == Kind.HAPROXY) {
        boolean summed = config.isSummed(scope.name()) || config.holdsSums(scope.name());
        (!summed && others.requireTable(scope.name()) ? missing : removed).add(scope.name());
      }
    }
    List<String> required = missing.stream().filter(others::requireTable).toList();
    // A leader that does not share a table produces no entries that could reveal the mistake.
    unshared.stream().filter(others::anyReplicates).forEach(missing::add);
    removed.removeAll(missing);
    if (!missing.isEmpty() || shared.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_TABLE_MISSING,
          describeMissing(config, missing, shared, disabled),
          required.isEmpty()
              ? Readiness.READY
              : Readiness.notReady(
                  "stick tables are missing or not in haproxy.tables: " + Findings.list(required)));
    }
    if (!removed.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_TABLE_REMOVED,
          "These stick tables are no longer in use: %s. Their entries stay until they expire or are cleared."
              .formatted(Findings.list(removed)),
          Readiness.READY);
    }
    List<String> local =
        unshared.stream()
            .filter(name -> !missing.contains(name) && !disabled.contains(name))
            .toList();
    if (!local.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_TABLE_LOCAL,
          "These stick tables do not use ssyncd's peers section, so ssyncd does not replicate them: %s."
              .formatted(Findings.list(local)),
          Readiness.READY);
    }
    List<String> excluded =
        shared.stream()
            .filter(name -> !config.tables().match(name))
            .filter(name -> !name.equals(HaproxyConfig.HEALTH_CHECK_TABLE))
            .filter(name -> !config.isSummed(name) && !config.holdsSums(name))
            .toList();
    if (!excluded.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_TABLE_EXCLUDED,
          "haproxy.tables excludes these stick tables, so a failover loses their entries: %s."
              .formatted(Findings.list(excluded)),
          Readiness.READY);
    }
    for (Scope scope :
        Stream.concat(tables.scopes().stream(), tables.summed().scopes().stream()).toList()) {
      if (tables.hasOversizedKeys(scope)) {
        // Any client can send a long key, so this must not move the VIP.
        to.add(
            HaproxyWarning.HAPROXY_TABLE_DIFFERS,
            "Stick table %s has keys of more than 254 bytes, which are not replicated. Set its len to 254 or less."
                .formatted(scope.name()),
            Readiness.READY);
      }
    }
    if (tables.hasOverflowed()) {
      to.add(
          HaproxyWarning.HAPROXY_TABLE_FULL,
          "HAProxy has more than %d entries, so ssyncd cannot verify or purge all of them. Raise haproxy.max-entries."
              .formatted(config.maxMirroredEntries()),
          Readiness.READY);
    }
  }

  private static String describeMissing(
      HaproxyConfig config,
      SortedSet<String> missing,
      SortedSet<String> shared,
      List<String> disabled) {
    String patterns = config.tables().toString();
    List<String> stopped = disabled.stream().filter(missing::contains).toList();
    return (missing.isEmpty()
            ? ""
            : "These stick tables are not replicated on this host: "
                + Findings.list(missing)
                + ". ")
        + (stopped.isEmpty()
            ? ""
            : "These sections have the line \"disabled\" in haproxy.cfg: "
                + Findings.list(stopped)
                + ". ")
        + (shared.isEmpty()
            ? "HAProxy shares no table with ssyncd. If it has none, add \"table unused type ip size"
                + " 1 expire 1m\" to the peers section."
            : "HAProxy shares these tables: " + Findings.list(shared) + ".")
        + (patterns.equals("*") ? "" : " haproxy.tables selects: " + patterns + ".");
  }

  private static void compareLayouts(Scope scope, TableLayout local, TableView state, Findings to) {
    SortedSet<String> differences = new TreeSet<>();
    boolean rejects = false;
    for (SessionRecord template : state.countsByTarget(scope).keySet()) {
      Optional<StickEntryCodec.Header> header = StickEntryCodec.decodeHeader(template);
      if (header.isEmpty()) {
        differences.add("cannot receive the entries of a newer ssyncd release");
        rejects = true;
      } else {
        local.describeDifferenceFrom(header.get().layout()).ifPresent(differences::add);
        rejects |= !local.acceptsAllOf(header.get().layout());
      }
    }
    if (!differences.isEmpty()) {
      String difference = "stick table " + scope.name() + " " + String.join(" and ", differences);
      to.add(
          HaproxyWarning.HAPROXY_TABLE_DIFFERS,
          "On this host, " + difference + ". Replicated entries may not be restored completely.",
          rejects ? Readiness.notReady(difference) : Readiness.READY);
    }
  }
}
