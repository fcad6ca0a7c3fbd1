package io.ssyncd.sink.haproxy;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.haproxy.HaproxyConfig;
import io.ssyncd.source.haproxy.LocalTables;
import io.ssyncd.source.haproxy.StickEntryCodec;
import io.ssyncd.source.haproxy.TableLayout;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Compares HAProxy's table definitions with the configuration and the replicated records. It reads
 * only the records' distinct headers. Immutable after construction.
 */
final class StickTableCheck {
  private static final int MAX_LISTED_TABLES = 10;

  private final List<Warning> warnings = new ArrayList<>();
  private Readiness readiness = Readiness.READY;

  StickTableCheck(HaproxyConfig config, LocalTables tables, TableView state) {
    SortedSet<String> shared = tables.sharedNames();
    SortedSet<String> missing = new TreeSet<>(config.tables().findGlobsMatchingNoMap(shared));
    for (Scope scope : state.counts().keySet()) {
      TableLayout layout = tables.layout(scope);
      if (layout != null) {
        compareLayouts(scope, layout, state);
      } else if (scope.kind() == Kind.HAPROXY) {
        missing.add(scope.name());
      }
    }
    if (!missing.isEmpty()) {
      add(
          WarningCatalogue.HAPROXY_TABLE_MISSING,
          "These stick tables are not replicated on this host: %s. HAProxy shares these tables: %s. haproxy.tables selects: %s."
              .formatted(list(missing), list(shared), config.tables()),
          Readiness.notReady(
              "stick tables are missing or not in haproxy.tables: " + list(missing)));
    }
    for (Scope scope : tables.scopes()) {
      if (tables.hasOversizedKeys(scope)) {
        // Any client can send a long key, so this must not move the VIP.
        add(
            WarningCatalogue.HAPROXY_TABLE_DIFFERS,
            "Stick table %s has keys of more than 254 bytes, which are not replicated. Set its len to 254 or less."
                .formatted(scope.name()),
            Readiness.READY);
      }
    }
    if (tables.hasOverflowed()) {
      add(
          WarningCatalogue.HAPROXY_TABLE_FULL,
          "HAProxy has more than %d entries, so ssyncd cannot verify or purge all of them. Raise haproxy.max-entries."
              .formatted(config.maxMirroredEntries()),
          Readiness.READY);
    }
  }

  private void compareLayouts(Scope scope, TableLayout local, TableView state) {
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
      add(
          WarningCatalogue.HAPROXY_TABLE_DIFFERS,
          "On this host, " + difference + ". Replicated entries may not be restored completely.",
          rejects ? Readiness.notReady(difference) : Readiness.READY);
    }
  }

  private static String list(SortedSet<String> names) {
    return names.stream().limit(MAX_LISTED_TABLES).collect(Collectors.joining(", "))
        + (names.size() > MAX_LISTED_TABLES ? " and others" : "");
  }

  private void add(WarningCatalogue warning, String text, Readiness effect) {
    warnings.add(warning.createWarning(text));
    readiness = readiness.worseOf(effect);
  }

  List<Warning> warnings() {
    return List.copyOf(warnings);
  }

  Readiness readiness() {
    return readiness;
  }
}
