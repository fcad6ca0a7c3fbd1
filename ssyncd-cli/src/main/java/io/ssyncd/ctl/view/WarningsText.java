package io.ssyncd.ctl.view;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.WarningView;
import io.ssyncd.ctl.terminal.WordWrapper;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningGroups;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Formats the warnings of {@code ssyncdctl status}. Warnings with the same cause form one block
 * with one line of advice.
 */
final class WarningsText {
  private WarningsText() {}

  /**
   * Returns the formatted warnings preceded by a blank line, or an empty string if there are no
   * warnings.
   */
  static String format(List<WarningView> views) {
    if (views.isEmpty()) {
      return "";
    }
    List<Warning> warnings = new ArrayList<>();
    Map<Warning, String> advice = new HashMap<>();
    for (WarningView each : views) {
      Warning warning = each.toWarning();
      warnings.add(warning);
      // The daemon may be newer than ssyncdctl, and know more warning codes.
      advice.putIfAbsent(warning, each.advice());
    }
    StringBuilder out = new StringBuilder("\n");
    for (List<Warning> group : WarningGroups.groupByCause(warnings)) {
      Warning cause = group.get(0);
      out.append(
          WordWrapper.wrap("! " + TerminalEscaper.escape(cause.code()) + ": ", "  ", cause.text()));
      for (Warning other : group.subList(1, group.size())) {
        out.append(
            WordWrapper.wrap(
                "  + " + TerminalEscaper.escape(other.code()) + ": ", "    ", other.text()));
      }
      out.append(WordWrapper.wrap("  -> ", "     ", advice.getOrDefault(cause, "")));
    }
    return out.toString();
  }
}
