package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Handles this host's unpublished edits to a file set. They are published if the set has automatic
 * publishing, and reported as a warning otherwise. Runs on the file set's thread; only {@link
 * #describeUnpublishedEdits} and {@link #publishRefusalReason} may be called from other threads.
 */
final class LocalEditPublisher {
  /**
   * The reasons for which publishing may fail temporarily. After such a failure, publishing is
   * retried even if no file has changed.
   */
  private static final Set<RefusalReason> TRANSIENT_REASONS =
      Set.of(RefusalReason.CONFLICT, RefusalReason.BUSY, RefusalReason.BOUND);

  private final LocalFileSetDirectory tree;
  private final SharedFileSetDependencies context;
  private final FileSetPublisher publishing;
  private boolean publishInProgress;
  private long retryAtNanos = System.nanoTime();
  private @Nullable Hash refusedDigest;
  private volatile @Nullable RefusalReason reason;
  private volatile String problem = "";

  LocalEditPublisher(
      LocalFileSetDirectory tree, SharedFileSetDependencies context, FileSetPublisher publishing) {
    this.tree = tree;
    this.context = context;
    this.publishing = publishing;
  }

  /**
   * Returns a description of the unpublished edits and why they are unpublished, or an empty string
   * if there are none.
   */
  String describeUnpublishedEdits() {
    return problem;
  }

  /** Returns why this host refused to publish its edits, or null if it did not refuse. */
  @Nullable RefusalReason publishRefusalReason() {
    return reason;
  }

  /**
   * Handles the local edits. With automatic publishing, publishes them unless a rollout is running,
   * the same contents were already refused, or the retry delay has not passed. Without automatic
   * publishing, sets a warning about them.
   *
   * @param matchesLiveVersion whether the directory matches the installed version
   * @param directoryDigest the directory's current digest
   */
  void handleLocalEdits(boolean matchesLiveVersion, Hash directoryDigest) {
    FileSetVersionHistory now = context.table().historyOf(tree.fileSetConfig().name());
    if (matchesLiveVersion
        || now.current() == null
        || tree.installedVersion() != now.currentVersionNumber()) {
      problem = "";
      reason = null;
      refusedDigest = null;
    } else if (!tree.fileSetConfig().auto()) {
      problem = FileSetMemberState.UNPUBLISHED_PREFIX;
    } else if (!publishInProgress
        && now.versionBeingRolledOut() == null
        && !directoryDigest.equals(refusedDigest)
        && System.nanoTime() - retryAtNanos >= 0) {
      publishInProgress = true;
      // The files have changed since any earlier refusal, so forget that refusal. Otherwise, if a
      // user put the refused files back, they would be skipped without a new attempt or warning.
      refusedDigest = null;
      CompletableFuture<FileSetVersion> done = new CompletableFuture<>();
      var unused =
          done.whenComplete((version, error) -> onPublishFinished(directoryDigest, version, error));
      publishing.publishEditsFromLastScan(done);
    }
  }

  /**
   * Records the outcome of publishing. Refused files are not retried until they change, but
   * transient failures such as a missing quorum are retried.
   */
  private void onPublishFinished(
      Hash digest, @Nullable FileSetVersion version, @Nullable Throwable error) {
    publishInProgress = false;
    reason = null;
    if (version != null && version.state() == RolloutState.PROVEN) {
      problem = "";
      return;
    }
    retryAtNanos = System.nanoTime() + context.timings().retryDelay().toNanos();
    if (error instanceof FileSetRefusedException refusal) {
      reason = refusal.reason();
    }
    if (version != null || reason != null && !TRANSIENT_REASONS.contains(reason)) {
      refusedDigest = digest;
    }
    if (reason == RefusalReason.BOUND) {
      retryAtNanos = System.nanoTime() + context.timings().refusedRetryDelay().toNanos();
    }
    String why = version == null ? SharedFileSetDependencies.errorMessage(error) : version.why();
    problem = FileSetMemberState.UNPUBLISHED_PREFIX + ": " + why;
  }
}
