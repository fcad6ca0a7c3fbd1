package io.ssyncd.ctl;

import io.ssyncd.cli.Foreign;
import io.ssyncd.cli.response.WarningView;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningGroups;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The warnings of {@code status} as text: one block and one piece of advice for each cause. */
final class WarningsText {
  private WarningsText() {}

  /** Returns the blocks after an empty line, or nothing if there are no warnings. */
  static String of(List<WarningView> views) {
    if (views.isEmpty()) {
      return "";
    }
    List<Warning> warnings = new ArrayList<>();
    Map<Warning, String> advice = new HashMap<>();
    for (WarningView each : views) {
      Warning warning = each.toWarning();
      warnings.add(warning);
      // A later daemon may know more codes than this program. A 1.0.0 daemon sends no advice.
      advice.putIfAbsent(warning, each.adviceOr(WarningCatalogue.adviceFor(warning)));
    }
    StringBuilder out = new StringBuilder("\n");
    for (List<Warning> group : WarningGroups.of(warnings)) {
      Warning cause = group.get(0);
      out.append(Prose.of("! " + Foreign.shown(cause.code()) + ": ", "  ", cause.text()));
      for (Warning other : group.subList(1, group.size())) {
        out.append(Prose.of("  + " + Foreign.shown(other.code()) + ": ", "    ", other.text()));
      }
      out.append(Prose.of("  -> ", "     ", advice.getOrDefault(cause, "")));
    }
    return out.toString();
  }
}
