package io.ssyncd.haproxy.override;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.internal.KeyName;
import io.ssyncd.source.readiness.Findings;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Turns the state of a {@link Ledger} into warnings. Not thread-safe. */
final class OverrideFindings {
  private static final int MAX_COMMANDS = 3;

  private final Ledger ledger;
  private final Map<Scope, List<Applied>> contradicted = new TreeMap<>();
  private boolean hasStartScript = true;

  OverrideFindings(Ledger ledger) {
    this.ledger = ledger;
  }

  void onNewProcess(boolean loadsStartFile) {
    hasStartScript = loadsStartFile;
    contradicted.clear();
  }

  void onCompared(Scope scope, List<Applied> entries) {
    contradicted.put(scope, entries);
  }

  Findings describe() {
    Findings found = new Findings();
    describeFailures(found);
    describeContradictions(found);
    describeEntries(found);
    return found;
  }

  private void describeFailures(Findings to) {
    List<String> texts = new ArrayList<>();
    boolean affectsClients = false;
    for (Map.Entry<Scope, Map<String, String>> scope : ledger.failures().entrySet()) {
      for (Map.Entry<String, String> failure : scope.getValue().entrySet()) {
        Applied entry = Objects.requireNonNull(ledger.get(scope.getKey(), failure.getKey()));
        texts.add(nameOf(entry) + " (" + failure.getValue() + ")");
        // Moving the clients away would only cut the connections that a deletion waits for.
        affectsClients |=
            entry.isInForce()
                && !entry.values().isEmpty()
                && !failure.getValue().contains(ServerWriter.IN_USE);
      }
    }
    if (!texts.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_UNAPPLIED,
          "This HAProxy has not accepted the changes to %s. ssyncd keeps trying."
              .formatted(Findings.list(new LinkedHashSet<>(texts))),
          affectsClients
              ? Readiness.notReady("HAProxy did not accept a run-time change")
              : Readiness.READY);
    }
  }

  private void describeContradictions(Findings to) {
    contradicted.keySet().retainAll(ledger.scopes());
    List<Applied> current =
        contradicted.values().stream().flatMap(List::stream).filter(this::isCurrent).toList();
    if (!current.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_CONTRADICTED,
          ("A command to HAProxy's own socket contradicts the overrides of %s. They apply again at"
                  + " the next reload. To end them on all balancers, run %s%s")
              .formatted(
                  Findings.list(current.stream().map(OverrideFindings::nameOf).distinct().toList()),
                  current.stream()
                      .limit(MAX_COMMANDS)
                      .map(OverrideFindings::resetCommand)
                      .collect(Collectors.joining(", ")),
                  current.size() > MAX_COMMANDS ? ", and so on." : "."),
          Readiness.READY);
    }
  }

  private boolean isCurrent(Applied compared) {
    Applied entry = ledger.get(compared.scope(), compared.key());
    return entry != null && entry.changeId() == compared.changeId();
  }

  private void describeEntries(Findings to) {
    List<String> held = new ArrayList<>();
    Set<String> superseded = new TreeSet<>();
    boolean anyInForce = false;
    for (Scope scope : ledger.scopes()) {
      for (Applied entry : ledger.entriesOf(scope).values()) {
        anyInForce |= entry.isInForce();
        if (entry.isInForce() && ServerSetting.isHold(entry)) {
          held.add(nameOf(entry) + " (" + entry.values().get(0) + ")");
        } else if (entry.status() == Applied.Status.LACKING) {
          superseded.add(scope.name());
        }
      }
    }
    if (!held.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_SERVERS_HELD,
          "An operator holds these servers in maintenance or drains them: %s."
              .formatted(Findings.list(held)),
          Readiness.READY);
    }
    if (!superseded.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_SUPERSEDED,
          "Some overrides of %s do not apply here, because this HAProxy lacks their server or file."
              .formatted(Findings.list(superseded)),
          Readiness.READY);
    }
    String problem =
        hasStartScript
            ? ledger.problem()
            : "HAProxy does not load ssyncd-overrides.lua, or that script cannot read its files";
    if (problem != null && (anyInForce || hasStartScript)) {
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_VOLATILE,
          "A reload would lose overrides while the daemon is down, because " + problem + ".",
          Readiness.READY);
    }
  }

  private static String nameOf(Applied entry) {
    return entry.scope().kind() == Kind.HAPROXY_SERVER
        ? entry.scope().name() + "/" + entry.subject()
        : entry.scope().name();
  }

  private static String resetCommand(Applied entry) {
    String scope = entry.scope().name();
    String arguments =
        switch (entry.scope().kind()) {
          case HAPROXY_SERVER ->
              (entry.target().equals(Backend.SLOT)
                      ? scope + "/" + Backend.addressOf(entry)
                      : nameOf(entry))
                  + " --key "
                  + ServerSetting.wordOf(entry.key());
          case HAPROXY_MAP ->
              scope
                  + " --key hidden-"
                  + KeyName.of(OverrideRecord.recordKey(entry.scope(), entry.key()));
          default -> scope;
        };
    return "\"ssyncdctl overrides reset " + arguments + "\"";
  }
}
