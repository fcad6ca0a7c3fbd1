package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.active.CounterExchange;
import io.ssyncd.haproxy.active.SummedTables;
import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.source.readiness.Findings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Finds the reasons why a limit would not hold across the balancers. No finding affects readiness,
 * because each balancer still enforces its limits on its own traffic.
 */
final class CounterCheck {
  private final HaproxyConfig config;
  private final LocalTables tables;
  private final SummedTables summed;
  private final Map<String, Integer> byteRateFactors;
  private final Findings findings;

  CounterCheck(
      HaproxyConfig config,
      LocalTables tables,
      Map<String, Integer> byteRateFactors,
      Findings findings) {
    this.config = config;
    this.tables = tables;
    this.summed = tables.summed();
    this.byteRateFactors = byteRateFactors;
    this.findings = findings;
  }

  /**
   * @param hasPlainPeers whether the peers section is known to list other peers than ssyncd
   */
  void checkLocalTables(boolean hasPlainPeers) {
    Set<String> names = summed.scopes().stream().map(Scope::name).collect(Collectors.toSet());
    List<String> absent = config.summedTables().findGlobsMatchingNoMap(names);
    if (!absent.isEmpty()) {
      invalid(
          "haproxy.summed-tables lists %s, but HAProxy shares no such table with ssyncd. Add"
              + " \"peers ssyncd\" to its stick-table line, or correct the name.",
          Findings.list(absent));
    }
    if (names.size() > CounterExchange.MAX_TABLES) {
      invalid("Only %d of the %d tables are summed.", CounterExchange.MAX_TABLES, names.size());
    }
    if (hasPlainPeers && !names.isEmpty()) {
      invalid(
          "The peers section of the summed tables also lists other balancers, so requests are"
              + " counted several times. Give these tables a peers section with only ssyncd.");
    }
    for (Scope scope : new TreeSet<>(summed.scopes())) {
      TableLayout layout = summed.layout(scope);
      if (layout != null) {
        checkSummedTable(scope, layout);
      }
    }
    for (Scope scope : config.activeActive() ? new TreeSet<>(tables.scopes()) : Set.<Scope>of()) {
      TableLayout layout = tables.layout(scope);
      if (layout != null && !layout.counters().isEmpty()) {
        reportUnsummedCounters(scope, layout);
      }
    }
  }

  private void checkSummedTable(Scope scope, TableLayout layout) {
    String name = scope.name();
    String others = name + HaproxyConfig.OTHERS_SUFFIX;
    String lines = declaration(others, layout, scope);
    TableLayout sums = summed.layoutOfSums(scope);
    int size = tables.sizeLimit(scope);
    if (layout.expireMs() == 0) {
      invalid(
          "Stick table %s is not summed, because its entries never expire. Add \"expire 10m\", or"
              + " another time, to it and to %s.",
          name, others);
    } else if (layout.counters().isEmpty()) {
      invalid(
          "Stick table %s stores no counter or rate. Remove it from haproxy.summed-tables.", name);
    } else if (sums == null) {
      invalid(
          "HAProxy shares no table %s, so each balancer counts only its own requests. Add these"
              + " lines to haproxy.cfg: %s",
          others, lines);
    } else if (!sums.canAdd(layout)
        || sums.expireMs() != layout.expireMs()
        || tables.sizeLimit(new Scope(Kind.HAPROXY, others)) < size) {
      invalid(
          "Stick table %s does not match %s, so its sums are incomplete. Replace it with these"
              + " lines: %s",
          others, name, lines);
    } else if (layout.storesByteRates() && haveDifferentFactors(name, others)) {
      invalid(
          "The brates-factor of stick table %s differs from that of %s, so its byte rates are"
              + " wrong. Replace it with these lines: %s",
          others, name, lines);
    } else if (summed.areSumsTracked(scope)) {
      invalid(
          "A rule or an operator has changed %s, which only ssyncd may write. Track %s, and read"
              + " the sums with a converter such as table_http_req_rate(%s).",
          others, name, others);
    }
    if (!layout.decisions().isEmpty()) {
      findings.add(
          HaproxyWarning.HAPROXY_SUMMED_TABLE_STICKS,
          "The summed table %s stores %s, which the other balancers do not receive. Remove it from haproxy.summed-tables, and move its counters to a new summed table: %s"
              .formatted(name, String.join(" and ", layout.decisions()), newTables(scope, layout)),
          Readiness.READY);
    }
    if (sums != null && sums.storesConnections()) {
      findings.add(
          HaproxyWarning.HAPROXY_CONNECTIONS_UNSUMMED,
          "conn_cur is always 0 in %s, so a limit on open connections applies to each balancer separately."
              .formatted(others),
          Readiness.READY);
    }
  }

  private boolean haveDifferentFactors(String table, String other) {
    Integer factor = byteRateFactors.get(table);
    return factor != null && !factor.equals(byteRateFactors.getOrDefault(other, factor));
  }

  private void reportUnsummedCounters(Scope scope, TableLayout layout) {
    boolean meantToBeSummed =
        scope.name().endsWith(HaproxyConfig.OTHERS_SUFFIX)
            || tables.sharedNames().contains(scope.name() + HaproxyConfig.OTHERS_SUFFIX);
    if (layout.countsOnlyGpc0() && !meantToBeSummed) {
      findings.add(
          HaproxyWarning.HAPROXY_GPC0_UNSUMMED,
          "Stick table %s replicates gpc0 without summing it. That is correct for a ban flag. If a rule compares gpc0 with a limit, count in a summed table instead."
              .formatted(scope.name()),
          Readiness.READY);
      return;
    }
    findings.add(
        HaproxyWarning.HAPROXY_COUNTERS_UNSUMMED,
        "Stick table %s stores %s, but is not summed, so a limit admits more requests than it should. %s"
            .formatted(
                scope.name(), String.join(",", layout.counters()), adviseSumming(scope, layout)),
        Readiness.READY);
  }

  private String adviseSumming(Scope scope, TableLayout layout) {
    String name = scope.name();
    String suffix = HaproxyConfig.OTHERS_SUFFIX;
    if (name.endsWith(suffix)) {
      return "Add %s to haproxy.summed-tables."
          .formatted(name.substring(0, name.length() - suffix.length()));
    }
    if (!layout.decisions().isEmpty()) {
      return "Move the counters to a new table in haproxy.summed-tables: "
          + newTables(scope, layout);
    }
    return tables.sharedNames().contains(name + suffix)
        ? "Add it to haproxy.summed-tables."
        : "Add it to haproxy.summed-tables, and add these lines to haproxy.cfg: "
            + declaration(name + suffix, layout, scope);
  }

  private String newTables(Scope scope, TableLayout layout) {
    String name = scope.name() + "-counters";
    return declaration(name, layout, scope)
        + ", "
        + declaration(name + HaproxyConfig.OTHERS_SUFFIX, layout, scope);
  }

  /** Returns the quoted lines of haproxy.cfg for a table with the counters of another. */
  private String declaration(String name, TableLayout layout, Scope model) {
    int size = tables.sizeLimit(model);
    String arguments =
        "%s size %s expire %s"
            .formatted(
                layout.describeKey(),
                size == Integer.MAX_VALUE ? "1m" : size,
                layout.expireMs() == 0 ? "10m" : TableLayout.describeTime(layout.expireMs()));
    int factor = layout.storesByteRates() ? byteRateFactors.getOrDefault(model.name(), 0) : 1;
    arguments += factor > 1 ? " brates-factor " + factor : "";
    String hint =
        factor == 0 ? " (add the brates-factor of " + model.name() + ", if it has one)" : "";
    String store = String.join(",", layout.counters());
    // The protocol prefixes the tables that a peers section declares with a slash.
    return name.startsWith("/")
        ? "\"table %s %s store %s\"%s".formatted(name.substring(1), arguments, store, hint)
        : "\"backend %s\", \"stick-table %s peers ssyncd store %s\"%s"
            .formatted(name, arguments, store, hint);
  }

  /**
   * @param running the other balancers whose HAProxy is known to run
   */
  void checkOtherBalancers(
      Map<String, CounterExchange.PeerView> peers, Set<String> running, boolean overflowed) {
    List<String> problems = new ArrayList<>();
    peers.forEach(
        (member, peer) -> {
          if (peer.isSilent()) {
            problems.add(member + " sends no counters");
          } else if (peer.isSettled() && running.contains(member)) {
            for (Scope scope : new TreeSet<>(summed.scopes())) {
              TableLayout own = summed.layout(scope);
              TableLayout theirs = peer.tables().get(scope.name());
              if (own != null && own.expireMs() != 0 && (theirs == null || !theirs.canAdd(own))) {
                problems.add(
                    member
                        + (theirs == null ? " does not sum " : " has other keys or counters in ")
                        + scope.name());
              }
            }
          }
        });
    if (overflowed) {
      problems.add("the balancers have more than " + config.maxMirroredEntries() + " keys");
    }
    if (!problems.isEmpty()) {
      findings.add(
          HaproxyWarning.HAPROXY_SUMS_INCOMPLETE,
          "Rate limits on this balancer omit other balancers' requests, because %s."
              .formatted(Findings.list(problems)),
          Readiness.READY);
    }
  }

  @SuppressWarnings("AnnotateFormatMethod")
  private void invalid(String format, Object... arguments) {
    findings.add(HaproxyWarning.HAPROXY_SUMS_INVALID, format.formatted(arguments), Readiness.READY);
  }
}
