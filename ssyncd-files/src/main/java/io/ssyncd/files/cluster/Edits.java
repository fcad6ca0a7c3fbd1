package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.RefusedException.Reason;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Handles this host's unpublished edits to a file set. They are published if the set has automatic
 * publishing, and reported as a warning otherwise. Runs on the file set's thread, except for {@link
 * #problem} and {@link #reason}.
 */
final class Edits {
  /**
   * The refusal reasons that may go away without any change to the files, so that publishing is
   * retried.
   */
  private static final Set<Reason> PASS = Set.of(Reason.CONFLICT, Reason.BUSY, Reason.BOUND);

  private final LocalTree tree;
  private final Shared shared;
  private final Publishing publishing;
  private boolean underWay;
  private long againNanos = System.nanoTime();
  private @Nullable Hash refused;
  private volatile @Nullable Reason reason;
  private volatile String problem = "";

  Edits(LocalTree tree, Shared shared, Publishing publishing) {
    this.tree = tree;
    this.shared = shared;
    this.publishing = publishing;
  }

  /**
   * Returns a description of the unpublished edits and why they are unpublished, or an empty string
   * if there are none.
   */
  String problem() {
    return problem;
  }

  /** Returns why this host refused to publish its edits, or null if it did not refuse. */
  @Nullable Reason reason() {
    return reason;
  }

  /**
   * Publishes the local edits if that is due, or updates the warning about them.
   *
   * @param whole whether the directory matches the installed version
   * @param digest the directory's current digest
   */
  void look(boolean whole, Hash digest) {
    Versions now = shared.table().of(tree.set().name());
    if (whole || now.current() == null || tree.live() != now.currentNumber()) {
      problem = "";
      reason = null;
      refused = null;
    } else if (!tree.set().auto()) {
      problem = MemberState.UNPUBLISHED;
    } else if (!underWay
        && now.open() == null
        && !digest.equals(refused)
        && System.nanoTime() - againNanos >= 0) {
      underWay = true;
      // Forget the previous refusal. This attempt replaces its warning, so it could otherwise block
      // a later edit without any warning.
      refused = null;
      CompletableFuture<SetVersion> done = new CompletableFuture<>();
      var unused = done.whenComplete((version, error) -> published(digest, version, error));
      publishing.publishScanned(done);
    }
  }

  /**
   * Records the outcome of publishing. Refused files are not retried until they change, but
   * transient failures such as a missing quorum are retried.
   */
  private void published(Hash digest, @Nullable SetVersion version, @Nullable Throwable error) {
    underWay = false;
    reason = null;
    if (version != null && version.state() == State.PROVEN) {
      problem = "";
      return;
    }
    againNanos = System.nanoTime() + shared.tuning().retry().toNanos();
    if (error instanceof RefusedException no) {
      reason = no.reason();
    }
    if (version != null || reason != null && !PASS.contains(reason)) {
      refused = digest;
    }
    if (reason == Reason.BOUND) {
      againNanos = System.nanoTime() + shared.tuning().retryRefused().toNanos();
    }
    String why = version == null ? Shared.reason(error) : version.why();
    problem = MemberState.UNPUBLISHED + ": " + why;
  }
}
