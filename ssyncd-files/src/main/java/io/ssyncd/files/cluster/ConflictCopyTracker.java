package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.OverwrittenLocalEdit;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports this member's conflict copies for one file set, and deletes those whose content has since
 * been published in a successfully rolled-out version. Runs on the file set's thread.
 *
 * <p>Other members keep showing the warning of a member that is down, until they restart.
 */
final class ConflictCopyTracker {
  private static final Logger log = LoggerFactory.getLogger(ConflictCopyTracker.class);

  private final LocalFileSetDirectory tree;
  private final SharedFileSetDependencies context;

  /**
   * The numbers of the rolled-out versions that {@link #deleteRedundantCopies} has already
   * processed, and can therefore skip.
   */
  private final Set<Long> compared = new HashSet<>();

  private List<OverwrittenLocalEdit> copies = List.of();
  private ConflictCopyReport report = ConflictCopyReport.NONE;
  private long retryNanos = System.nanoTime();

  ConflictCopyTracker(LocalFileSetDirectory tree, SharedFileSetDependencies context) {
    this.tree = tree;
    this.context = context;
  }

  ConflictCopyReport conflictCopyReport() {
    return report;
  }

  /** Reloads the list of conflict copies from disk, without contacting other members. */
  void reloadConflictCopyListFromDisk() {
    List<OverwrittenLocalEdit> now;
    try {
      now = tree.listOverwrittenLocalEdits();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    if (!now.equals(copies)) {
      copies = now;
      report = ConflictCopyReport.summarize(tree.fileSetConfig().path(), now);
      compared.clear();
      retryNanos = System.nanoTime();
    }
  }

  /**
   * Deletes the conflict copies whose content is part of a successfully rolled-out version,
   * including versions that this member never installed.
   */
  void deleteRedundantCopies() {
    reloadConflictCopyListFromDisk();
    if (copies.isEmpty() || System.nanoTime() - retryNanos < 0) {
      return;
    }
    long oldestBase =
        copies.stream().mapToLong(OverwrittenLocalEdit::previousVersion).min().orElseThrow();
    List<FileSetVersion> proven =
        context.table().historyOf(tree.fileSetConfig().name()).all().stream()
            .filter(
                each ->
                    each.state() == FileSetVersion.RolloutState.PROVEN
                        && each.number() >= oldestBase)
            .toList();
    compared.retainAll(proven.stream().map(FileSetVersion::number).toList());
    for (FileSetVersion version : proven) {
      if (compared.contains(version.number()) || tryDeleteRedundantConflictCopies(version)) {
        compared.add(version.number());
      } else {
        retryNanos = System.nanoTime() + context.timings().stateRefreshInterval().toNanos();
      }
    }
    reloadConflictCopyListFromDisk();
  }

  private boolean tryDeleteRedundantConflictCopies(FileSetVersion version) {
    String name = tree.fileSetConfig().name();
    try {
      Manifest manifest = context.blobFetcher().fetchManifest(name, version).manifest();
      return tree.deleteRedundantConflictCopies(version.number(), manifest);
    } catch (IOException e) {
      log.debug(
          "File set {}: cannot compare the conflict copies with version {}.",
          name,
          version.number(),
          e);
      return false;
    }
  }

  /** Stops reporting all conflict copies, and returns how many there were. */
  int dismissAllCopies() throws IOException {
    List<OverwrittenLocalEdit> dismissed = tree.listOverwrittenLocalEdits();
    tree.dismissConflictCopies();
    log.info(
        "File set {}: an operator dismissed {} conflict copies.",
        tree.fileSetConfig().name(),
        dismissed.size());
    reloadConflictCopyListFromDisk();
    return dismissed.size();
  }
}
