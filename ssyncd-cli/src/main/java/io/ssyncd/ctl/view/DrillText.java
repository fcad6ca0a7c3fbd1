package io.ssyncd.ctl.view;

import io.ssyncd.cli.response.DrillResponse;
import io.ssyncd.cli.response.DrillResponse.StandbyResult;
import io.ssyncd.ctl.terminal.TextGrid;
import io.ssyncd.ctl.terminal.WordWrapper;
import java.util.Locale;
import java.util.Optional;

/** Formats the output of {@code ssyncdctl drill} for 80 columns. */
public final class DrillText {
  private DrillText() {}

  public static String format(DrillResponse drill) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn(drill.activeActive() ? "LEADER" : "STANDBY", 24),
            TextGrid.leftAlignedColumn("RESULT", 8),
            TextGrid.rightAlignedColumn("PROBES", 6),
            TextGrid.rightAlignedColumn(drill.activeActive() ? "CAUGHT UP" : "INTERRUPTION", 13),
            TextGrid.leftAlignedColumn(" SESSIONS", 11));
    StringBuilder notes = new StringBuilder(WordWrapper.wrap("", "", drill.text()));
    for (StandbyResult standby : drill.standbys()) {
      Optional<Long> ms = drill.activeActive() ? standby.lagMs() : standby.interruptionMs();
      grid.addRow(
          standby.name(),
          standby.result().equals("failed") ? "FAILED" : standby.result(),
          standby.probes(),
          ms.isPresent() ? String.format(Locale.ROOT, "%.1f s", ms.get() / 1e3) : "-",
          standby.sessionsComplete().map(all -> all ? " complete" : " INCOMPLETE").orElse(" -"));
      if (standby.result().equals("skipped")) {
        notes.append(
            WordWrapper.wrap(
                "",
                "",
                standby.name() + " was skipped, because " + standby.why().orElse("") + "."));
      }
    }
    if (drill.standbys().stream()
        .anyMatch(each -> each.result().equals("passed") && each.probes() == 0)) {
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
