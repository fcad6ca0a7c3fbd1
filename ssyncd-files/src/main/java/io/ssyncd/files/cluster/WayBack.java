package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.RefusedException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rebuilds deleted or damaged stored contents of the installed version from the live directory. If
 * those contents were lost on all members, the next version could not be rolled back. Failures are
 * only logged. Runs on the file set's thread.
 */
final class WayBack {
  private static final Logger log = LoggerFactory.getLogger(WayBack.class);

  private final LocalTree tree;
  private final Contents contents;
  private final Duration pause;
  private long againNanos = System.nanoTime();

  /**
   * Creates the repair task.
   *
   * @param pause the delay before a failed repair is retried
   */
  WayBack(LocalTree tree, Contents contents, Duration pause) {
    this.tree = tree;
    this.contents = contents;
    this.pause = pause;
  }

  /**
   * Repairs the stored version if its manifest is missing, because publishing needs the manifest.
   * The check is cheap.
   */
  void keepManifest(@Nullable Hash live) {
    if (live != null && System.nanoTime() - againNanos >= 0 && !contents.blobs().has(live)) {
      keepAll(live, hash -> false);
    }
  }

  /**
   * Checks that the manifest and all file contents of the installed version are stored, and
   * rebuilds missing ones.
   *
   * @param doubted selects the contents whose hashes are also verified, such as those about to
   *     leave the live directory
   */
  void keepAll(@Nullable Hash live, Predicate<Hash> doubted) {
    if (live == null) {
      return;
    }
    String name = tree.set().name();
    try {
      contents.blobs().doubt(List.of(live));
      if (contents.blobs().has(live)) {
        contents.blobs().doubt(contents.load(live).contents().stream().filter(doubted).toList());
      }
      if (!contents.isWhole(live)) {
        log.debug(
            "File set {}: rebuilding the rollback copy of the installed version from the files in"
                + " the directory.",
            name);
        Hash unused = contents.keep(name, "held", tree::keepLive);
      }
    } catch (IOException | RefusedException e) {
      againNanos = System.nanoTime() + pause.toNanos();
      log.warn(
          "File set {}: cannot store a copy of the installed version, so a rollback may fail: {}",
          name,
          Shared.reason(e));
    }
  }
}
