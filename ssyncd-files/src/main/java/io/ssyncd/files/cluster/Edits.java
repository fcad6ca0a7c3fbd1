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
 * What was edited on this host and is in no version: published by itself where the set is set up
 * for that, else told. On the set's thread, but for {@link #problem} and {@link #reason}.
 */
final class Edits {
  /** What may be otherwise later, though the tree is the same. */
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

  /** That there are some, and why; empty for none. */
  String problem() {
    return problem;
  }

  /** Why this host refused them itself; null if it did not. */
  @Nullable Reason reason() {
    return reason;
  }

  /**
   * Does what is due about them.
   *
   * @param whole whether the tree is what the version says that is live here
   * @param digest of the tree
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
      // The outcome replaces the warning. An older refusal must not suppress an edit without one.
      refused = null;
      CompletableFuture<SetVersion> done = new CompletableFuture<>();
      var unused = done.whenComplete((version, error) -> published(digest, version, error));
      publishing.publishScanned(done);
    }
  }

  /** What was refused is not tried again before it changes; what found no majority is. */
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
