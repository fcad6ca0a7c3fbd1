package io.ssyncd.files;

import io.ssyncd.node.Warning;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;

/**
 * The file sets of this node, for operators, {@code status} and metrics. Thread-safe; what is not
 * done at once is a future. Names of sets that the configuration does not have are an {@link
 * IllegalArgumentException}.
 */
public interface FileSets extends AutoCloseable {
  /** How all of them stand, ordered by name. Never blocks. */
  List<SetStatus> status();

  /** The same of one, after every file on every member in reach was read again. */
  CompletableFuture<SetStatus> verify(String set);

  /** The versions that are kept, the newest first. Never blocks. */
  List<SetVersion> history(String set);

  /**
   * Publishes a tree.
   *
   * @param from a directory to take in place of the live tree; empty for that
   * @param note what is to be remembered of it
   * @param dryRun has all members prepare and check it, and drops it
   * @param force also one that lacks more than half of what was there
   * @return done when it is proven, or was dropped or taken back, which its state says; a dry run
   *     that all took has no {@link SetVersion#why}. A tree that is live already makes no version:
   *     the current one is returned. Or fails with {@link RefusedException}, also where another
   *     version came first, {@link java.io.IOException}, or {@link
   *     io.ssyncd.log.LogUnavailableException}
   */
  CompletableFuture<SetVersion> publish(
      String set, Optional<Path> from, String note, boolean dryRun, boolean force);

  /** Publishes an old version again; 0 for the one before the current one. */
  CompletableFuture<SetVersion> restore(String set, long version);

  /** Writes what this host holds, without a majority; returns which version that is. */
  CompletableFuture<SetVersion> restoreLastKnown(String set);

  /**
   * Ends {@code files-displaced} for a set on all members. This member need not hold the set.
   *
   * @return one result for each member that reported copies
   */
  CompletableFuture<List<Dismissal>> dismiss(String set);

  /** Returns the number of this member's undismissed copies, by set. Never blocks. */
  SortedMap<String, Integer> displaced();

  /** Returns the paths that this member withholds, by set. Never blocks. */
  SortedMap<String, List<Withheld>> withheld();

  /**
   * A tree without its contents.
   *
   * @param of a version's number or a member's name; empty for what is live here
   */
  CompletableFuture<Manifest> manifest(String set, String of);

  /** Contents that a manifest names, from this host or another; at most {@code most} bytes. */
  byte[] read(String set, Hash hash, int most) throws IOException;

  /** What operators should look at. */
  List<Warning> warnings();

  /**
   * What happened how often, by name: {@code scans}, {@code scan_ms}, {@code overflows}, {@code
   * fetched_bytes}, {@code published}, {@code publish_ms}, and {@code refused_} with a {@link
   * RefusedException.Reason} in lower case.
   */
  SortedMap<String, Long> counters();

  /**
   * What the configuration says of a set from now on, which was there with the same path before.
   * What is under way ends as it began.
   */
  void exchange(FileSet set);

  /** Ends what it does on this host; a switch that was begun is ended first. */
  @Override
  void close();
}
