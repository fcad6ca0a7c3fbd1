package io.ssyncd.ctl.view;

import io.ssyncd.cli.response.DrillResponse;
import io.ssyncd.cli.response.DrillResponse.StandbyResult;
import io.ssyncd.ctl.terminal.TextGrid;
import io.ssyncd.ctl.terminal.WordWrapper;
import java.util.Locale;
import java.util.OptionalLong;

/** Formats the output of {@code ssyncdctl drill} for 80 columns. */
public final class DrillText {
  private DrillText() {}

  public static String format(DrillResponse drill) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn(drill.isActiveActive() ? "LEADER" : "STANDBY", 24),
            TextGrid.leftAlignedColumn("RESULT", 8),
            TextGrid.rightAlignedColumn("PROBES", 6),
            TextGrid.rightAlignedColumn(drill.isActiveActive() ? "CAUGHT UP" : "INTERRUPTION", 13),
            TextGrid.leftAlignedColumn(" SESSIONS", 11));
    StringBuilder notes = new StringBuilder(WordWrapper.wrap("", "", drill.summary()));
    for (StandbyResult standby : drill.standbys()) {
      OptionalLong ms = drill.isActiveActive() ? standby.lagMs() : standby.interruptionMs();
      grid.addRow(
          standby.name(),
          standby.result().equals("failed") ? "FAILED" : standby.result(),
          standby.probeCount(),
          ms.isPresent() ? String.format(Locale.ROOT, "%.1f s", ms.getAsLong() / 1e3) : "-",
          standby.sessionsComplete().map(all -> all ? " complete" : " INCOMPLETE").orElse(" -"));
      if (standby.result().equals("skipped")) {
        notes.append(
            WordWrapper.wrap(
                "", "", standby.name() + " was skipped, because " + standby.cause() + "."));
      }
    }
    if (drill.standbys().stream()
        .anyMatch(each -> each.result().equals("passed") && each.probeCount() == 0)) {
      notes.append(
          WordWrapper.wrap(
              "",
              "",
              "With 0 probes, the drill did not check the path to clients. Set"
                  + " promotion.probes to check it."));
    }
    return (drill.standbys().isEmpty() ? "" : grid + "\n") + notes;
  }
}
