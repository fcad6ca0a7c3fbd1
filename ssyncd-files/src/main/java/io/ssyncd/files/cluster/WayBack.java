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
 * Keeps the version that is live here anew, from the live tree, if somebody has deleted or damaged
 * its contents: were they gone on all members, the next version could not be taken back. A failure
 * holds nothing else up. On the set's thread.
 */
final class WayBack {
  private static final Logger log = LoggerFactory.getLogger(WayBack.class);

  private final LocalTree tree;
  private final Contents contents;
  private final Duration pause;
  private long againNanos = System.nanoTime();

  /** After a failure it waits for so long. */
  WayBack(LocalTree tree, Contents contents, Duration pause) {
    this.tree = tree;
    this.contents = contents;
    this.pause = pause;
  }

  /** Looks for the manifest alone, without which nothing is published; cheap. */
  void keepManifest(@Nullable Hash live) {
    if (live != null && System.nanoTime() - againNanos >= 0 && !contents.blobs().has(live)) {
      keepAll(live, hash -> false);
    }
  }

  /**
   * Looks for all of it.
   *
   * @param doubted which contents are read again too, such as those that leave the live tree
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
