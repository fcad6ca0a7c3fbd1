package io.ssyncd.sink.pound;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.Poundctl;
import io.ssyncd.source.pound.PoundctlTool;
import io.ssyncd.source.program.ProgramFile;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Asks Pound's own tool what is there after a write, where one is configured. */
final class PoundctlReadBack {
  private static final Logger log = LoggerFactory.getLogger(PoundctlReadBack.class);

  private final Feed feed;
  private final PoundctlTool tool;
  private final Poundctl poundctl;

  /** The tool's last failure; null if it did not fail since. */
  private volatile @Nullable Warning failed;

  /** Whether the tool could not be run when it was last looked at. */
  private boolean unfit;

  PoundctlReadBack(Feed feed, PoundctlTool tool, int maxSessions) {
    this.feed = feed;
    this.tool = tool;
    this.poundctl = new Poundctl(tool, maxSessions);
  }

  /** What the tool lists of these sessions; null if it failed. */
  ReadBack.@Nullable Listing listing(List<HttpSession> sessions, ScopeReport.Tally tally)
      throws InterruptedException {
    ReadBack.Listing listing = new ReadBack.Listing(feed.name(), sessions);
    try {
      poundctl.list(listing);
      failed = null;
      return listing;
    } catch (IOException e) {
      String text =
          feed
              + ": poundctl failed, so the write was verified only with a session dump: "
              + e.getMessage();
      failed = WarningCatalogue.POUNDCTL_FAILED.with(text);
      log.warn(text);
      tally.note(text);
      return null;
    }
  }

  /** Looks whether the tool could be run now, so that nobody has to write to learn that. */
  void look() {
    Optional<String> objection = ProgramFile.objection(tool.program());
    if (objection.isPresent()) {
      String text = feed + ": cannot run poundctl: " + objection.get();
      failed =
          WarningCatalogue.POUNDCTL_FAILED.with(
              text
                  + ". Writes to Pound are verified only with a session dump, without the second"
                  + " check by poundctl.");
    } else if (unfit) {
      failed = null;
    }
    unfit = objection.isPresent();
  }

  /** What is wrong with it. */
  Optional<Warning> warning() {
    return Optional.ofNullable(failed);
  }
}
