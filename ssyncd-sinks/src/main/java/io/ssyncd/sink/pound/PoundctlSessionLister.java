package io.ssyncd.sink.pound;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.PoundWarning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.Poundctl;
import io.ssyncd.source.pound.PoundctlTool;
import io.ssyncd.source.program.ProgramFile;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Verifies a write by listing Pound's sessions with poundctl. */
final class PoundctlSessionLister {

  private final Feed feed;
  private final PoundctlTool tool;
  private final Poundctl poundctl;

  /**
   * The warning about the last failure of poundctl, or null if it has recovered or never failed.
   */
  private volatile @Nullable Warning lastFailure;

  /** Whether the last check found that poundctl cannot be run. */
  private boolean wasUnrunnable;

  PoundctlSessionLister(Feed feed, PoundctlTool tool, int maxSessions) {
    this.feed = feed;
    this.tool = tool;
    this.poundctl = new Poundctl(tool, maxSessions);
  }

  /**
   * Returns the backends that poundctl lists for the given sessions, or null if poundctl failed.
   */
  PoundWriteVerifier.@Nullable PoundctlListing listSessions(
      List<HttpSession> sessions, ScopeReport.Tally tally) throws InterruptedException {
    PoundWriteVerifier.PoundctlListing listing =
        new PoundWriteVerifier.PoundctlListing(feed.name(), sessions);
    try {
      poundctl.list(listing);
      lastFailure = null;
      return listing;
    } catch (IOException e) {
      String text =
          feed
              + ": poundctl failed, so the write was verified only with a session dump: "
              + e.getMessage();
      lastFailure = PoundWarning.POUNDCTL_FAILED.createWarning(text);
      tally.note(text);
      return null;
    }
  }

  /**
   * Checks whether poundctl can be run, so that a problem is reported without waiting for the next
   * write.
   */
  void checkThatPoundctlCanRun() {
    Optional<String> objection = ProgramFile.objection(tool.program());
    if (objection.isPresent()) {
      String text = feed + ": cannot run poundctl: " + objection.get();
      lastFailure =
          PoundWarning.POUNDCTL_FAILED.createWarning(
              text
                  + ". Writes to Pound are verified only with a session dump, without the second"
                  + " check by poundctl.");
    } else if (wasUnrunnable) {
      lastFailure = null;
    }
    wasUnrunnable = objection.isPresent();
  }

  Optional<Warning> warning() {
    return Optional.ofNullable(lastFailure);
  }
}
