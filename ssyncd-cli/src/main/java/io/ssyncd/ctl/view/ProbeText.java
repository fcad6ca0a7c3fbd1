package io.ssyncd.ctl.view;

import io.ssyncd.cli.StatusSummary;
import io.ssyncd.cli.response.StatusResponse.ProbeView;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Formats the probes in {@code ssyncdctl status}. */
final class ProbeText {
  private ProbeText() {}

  /** Returns one text for each probe. The cause of a failure is left to its warning. */
  static List<String> summarise(List<ProbeView> all, int maxRows) {
    Map<String, Map<Outcome, List<String>>> probes = new LinkedHashMap<>();
    for (ProbeView view : all) {
      probes
          .computeIfAbsent(view.probe(), name -> new LinkedHashMap<>())
          .computeIfAbsent(Outcome.of(view), outcome -> new ArrayList<>())
          .add(ColumnFormatter.abbreviateName(view.member()));
    }
    List<String> lines = new ArrayList<>();
    probes.entrySet().stream()
        .limit(maxRows)
        .forEach(
            probe ->
                lines.add(
                    probe.getKey()
                        + " "
                        + probe.getValue().entrySet().stream()
                            .map(group -> group.getKey().describe(group.getValue()))
                            .collect(Collectors.joining("; "))));
    if (probes.size() > maxRows) {
      lines.add("and " + (probes.size() - maxRows) + " more; see ssyncdctl status --all");
    }
    return lines;
  }

  private record Outcome(String verb, String reason) {
    static Outcome of(ProbeView view) {
      return switch (view.state()) {
        case "passing" -> new Outcome("passes", "");
        case "failing", "not-ready" -> new Outcome("fails", "");
        default -> new Outcome("is unchecked", " (" + view.detail() + ")");
      };
    }

    String describe(List<String> members) {
      return verb + " on " + StatusSummary.joinNames(members) + reason;
    }
  }
}
