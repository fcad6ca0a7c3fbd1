package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.function.Consumer;

/**
 * Fetches, stages and checks one version of a file set at a time on this member. Runs on the file
 * set's thread.
 */
final class Preparation {
  /**
   * After this many consecutive write failures, this member rejects the version, so that the other
   * members stop waiting.
   */
  private static final int MAX_WRITE_FAILURES = 3;

  private final String name;
  private final LocalTree tree;
  private final Shared shared;
  private final Proposals proposals;
  private final Runnable report;
  private final Consumer<Progress> onAcceptedVersionFailed;

  private Progress progress = Progress.NONE;
  private int writeFailures;
  private long reportedNanos;

  /** The last version that this member reported as ready. */
  private long accepted;

  /**
   * Creates a preparer with no version staged.
   *
   * @param report publishes this member's state to the other members
   * @param onAcceptedVersionFailed called if this member cannot stage a version again after having
   *     accepted it
   */
  Preparation(
      LocalTree tree,
      Shared shared,
      Proposals proposals,
      Runnable report,
      Consumer<Progress> onAcceptedVersionFailed) {
    this.name = tree.set().name();
    this.tree = tree;
    this.shared = shared;
    this.proposals = proposals;
    this.report = report;
    this.onAcceptedVersionFailed = onAcceptedVersionFailed;
  }

  /** Returns the progress of the newest version that this member had to prepare. */
  Progress progress() {
    return progress;
  }

  /**
   * Records that no usable version is staged, because a version switch has consumed or damaged the
   * staged files.
   */
  void reset() {
    progress = Progress.NONE;
  }

  /**
   * Fetches, stages and checks a version, unless it is already prepared.
   *
   * @param keepOutgoing stores the live version's contents that the given manifest lacks, so that a
   *     rollback is possible
   */
  void prepare(SetVersion version, Consumer<Contents.Named> keepOutgoing)
      throws IOException, RefusedException {
    long number = version.number();
    if (progress.is(number, Progress.State.READY)) {
      return;
    }
    discardUnless(number);
    working(number, 0);
    try {
      if (version.state() == State.STAGED
          && proposals.isWithdrawn(shared.table().of(name), version)) {
        throw new RefusedException(
            RefusedException.Reason.CONFLICT,
            "ssyncdctl files restore --last-known cancelled this version before it was"
                + " installed");
      }
      stage(number, shared.contents().adding(() -> fetch(version, keepOutgoing)));
      accepted = number;
      progress = Progress.ready(number);
    } catch (RefusedException e) {
      progress = Progress.refused(number, Shared.reason(e));
      throw e;
    } catch (IOException e) {
      // The caller retries, because a member that has the file contents may become reachable in
      // time.
      progress = Progress.working(number, progress.done(), Shared.reason(e));
      throw e;
    }
  }

  private Manifest fetch(SetVersion version, Consumer<Contents.Named> keepOutgoing)
      throws IOException, RefusedException {
    Hash hash = version.manifest();
    Contents.Named named = shared.fetch().manifest(name, hash, version.author());
    keepOutgoing.accept(named);
    int total = named.manifest().entries().size() + 1;
    shared
        .fetch()
        .bring(
            name,
            hash,
            named.contents(),
            version.author(),
            left -> working(version.number(), total - left));
    return named.manifest();
  }

  private void working(long version, int done) {
    // Keep the previous attempt's error, so that it can be reported if this attempt times out.
    progress = Progress.working(version, done, progress.version() == version ? progress.why() : "");
    // Report at most once per tick, because a report reads the disk and the leader polls no more
    // often.
    if (done == 0 || System.nanoTime() - reportedNanos > shared.tuning().tick().toNanos()) {
      reportedNanos = System.nanoTime();
      report.run();
    }
  }

  private void stage(long number, Manifest next) throws IOException, RefusedException {
    try {
      int fetched = next.entries().size() + 1;
      tree.stage(number, next, written -> working(number, fetched + written));
      writeFailures = 0;
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException e) {
      if (++writeFailures >= MAX_WRITE_FAILURES) {
        writeFailures = 0;
        String why = "the new files cannot be written: " + Shared.reason(e);
        if (accepted == number) {
          onAcceptedVersionFailed.accept(Progress.refused(number, why));
        }
        throw new RefusedException(RefusedException.Reason.BOUND, why);
      }
      throw e;
    }
  }

  /** Deletes the staged version unless its number is {@code wanted}. */
  void discardUnless(long wanted) throws IOException {
    long last = progress.version();
    if (last != 0 && last != wanted) {
      if (last != tree.live()) {
        tree.unstage(last);
      }
      progress = Progress.NONE;
    }
  }
}
