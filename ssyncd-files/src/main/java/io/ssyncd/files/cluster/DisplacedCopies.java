package io.ssyncd.files.cluster;

import io.ssyncd.files.Displaced;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.SetVersion;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports this member's conflict copies for one file set, and deletes those whose content has since
 * been published in a proven version. Runs on the file set's thread.
 */
final class DisplacedCopies {
  private static final Logger log = LoggerFactory.getLogger(DisplacedCopies.class);

  private final LocalTree tree;
  private final Shared shared;

  /** The proven versions that every copy in {@link #copies} has been compared with. */
  private final Set<Long> compared = new HashSet<>();

  private List<Displaced> copies = List.of();
  private DisplacedReport report = DisplacedReport.NONE;
  private long retryNanos = System.nanoTime();

  DisplacedCopies(LocalTree tree, Shared shared) {
    this.tree = tree;
    this.shared = shared;
  }

  DisplacedReport report() {
    return report;
  }

  /** Reloads the list of conflict copies from disk, without contacting other members. */
  void load() {
    List<Displaced> now;
    try {
      now = tree.displaced();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    if (!now.equals(copies)) {
      copies = now;
      report = DisplacedReport.of(tree.set().path(), now);
      compared.clear();
      retryNanos = System.nanoTime();
    }
  }

  /**
   * Deletes the conflict copies whose content is in a proven version, including versions that this
   * member never installed.
   */
  void update() {
    load();
    if (copies.isEmpty() || System.nanoTime() - retryNanos < 0) {
      return;
    }
    long oldestBase = copies.stream().mapToLong(Displaced::base).min().orElseThrow();
    List<SetVersion> proven =
        shared.table().of(tree.set().name()).all().stream()
            .filter(each -> each.state() == SetVersion.State.PROVEN && each.number() >= oldestBase)
            .toList();
    compared.retainAll(proven.stream().map(SetVersion::number).toList());
    for (SetVersion version : proven) {
      if (compared.contains(version.number()) || compareWith(version)) {
        compared.add(version.number());
      } else {
        retryNanos = System.nanoTime() + shared.tuning().statesEvery().toNanos();
      }
    }
    load();
  }

  private boolean compareWith(SetVersion version) {
    String name = tree.set().name();
    try {
      Manifest manifest =
          shared.fetch().manifest(name, version.manifest(), version.author()).manifest();
      return tree.releaseCopiesIn(version.number(), manifest);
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
  int dismiss() throws IOException {
    List<Displaced> dismissed = tree.displaced();
    tree.dismiss();
    log.info(
        "File set {}: an operator dismissed {} conflict copies.",
        tree.set().name(),
        dismissed.size());
    load();
    return dismissed.size();
  }
}
