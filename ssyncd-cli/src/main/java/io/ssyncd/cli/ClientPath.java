package io.ssyncd.cli;

import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.StatusResponse.ProbeView;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.ProbeWarning;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * What the probes have shown about the path from clients through the balancers. {@code status},
 * {@code health} and the status page all use this one verdict.
 *
 * @param state {@code unchecked}, {@code partly-checked}, {@code passing} or {@code failing}
 * @param text the verdict in whole sentences
 */
public record ClientPath(String state, String text) {
  private static final Set<String> FAILED = Set.of("failing", "not-ready");

  public static ClientPath of(StatusResponse status) {
    return of(status.probes(), status.toWarnings());
  }

  public static ClientPath of(List<ProbeView> all, List<Warning> warnings) {
    if (all.stream().anyMatch(ClientPath::fails)) {
      return new ClientPath("failing", describeFailures(all));
    }
    if (all.stream().noneMatch(ProbeView::isPassing)) {
      return new ClientPath(
          "unchecked",
          "The path to clients is unchecked, because "
              + (all.isEmpty() ? "no probes are configured." : "no probe is passing."));
    }
    List<String> unchecked = names(all, probe -> !probe.isPassing(), ProbeView::member);
    List<String> gaps = findGaps(warnings);
    if (unchecked.isEmpty() && !gaps.isEmpty()) {
      return new ClientPath("partly-checked", describeGaps(gaps));
    }
    return unchecked.isEmpty()
        ? new ClientPath("passing", "All probes pass on all balancers.")
        : new ClientPath(
            "partly-checked",
            "The path to clients is not fully checked on "
                + StatusSummary.joinNames(unchecked)
                + ".");
  }

  /** Returns a sentence for each part of the path that the probes do not cover. */
  public static List<String> findGaps(List<Warning> warnings) {
    return warnings.stream()
        .filter(ProbeWarning.PROBE_INCOMPLETE::matches)
        .map(Warning::text)
        .toList();
  }

  public static String describeGaps(List<String> gaps) {
    return "The path to clients is only partly checked. " + String.join(" ", gaps);
  }

  public boolean isFailing() {
    return state.equals("failing");
  }

  /** Returns the balancers on which a probe keeps failing. */
  public static List<String> failingMembers(StatusResponse status) {
    return names(status.probes(), ClientPath::fails, ProbeView::member);
  }

  private static String describeFailures(List<ProbeView> all) {
    List<String> worksOrUnknown = names(all, probe -> !fails(probe), ProbeView::probe);
    List<String> everywhere =
        names(all, probe -> !worksOrUnknown.contains(probe.probe()), ProbeView::probe);
    if (everywhere.isEmpty()) {
      return "Probes fail on "
          + StatusSummary.joinNames(names(all, ClientPath::fails, ProbeView::member))
          + ".";
    }
    return (everywhere.size() == 1 ? "The probe %s fails" : "The probes %s fail")
            .formatted(StatusSummary.joinNames(everywhere))
        + " on all balancers, so a failover would not help.";
  }

  private static boolean fails(ProbeView probe) {
    return FAILED.contains(probe.state());
  }

  private static List<String> names(
      List<ProbeView> all, Predicate<ProbeView> filter, Function<ProbeView, String> name) {
    return all.stream().filter(filter).map(name).distinct().toList();
  }
}
