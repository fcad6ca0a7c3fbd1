package io.ssyncd.directories;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The settings of one shared directory, from {@code directories.sets.NAME}.
 *
 * @param path the absolute path of the directory on this member
 * @param members the members that hold the directory; empty for all balancers
 * @param receiveOnly the members that never publish their local changes
 * @param exclude patterns of names and paths that are not replicated
 * @param settle how long a file must be unchanged before it is published
 * @param bigFileBytes the size from which a file waits for {@code bigSettle}
 * @param copyOpenAfter when a file that stays open or keeps changing is published anyway; zero for
 *     never
 * @param rescan the interval of full scans
 * @param trash how long deleted and replaced files are kept
 * @param maxDeletePercent the share of the files that a member may delete within an hour without
 *     confirmation; 100 disables the check
 * @param maxDeleteExempt patterns of names and paths whose deletion does not count
 * @param minFreePercent below this share of free space, no contents are fetched
 * @param maxLag how far a member may lag before it counts as catching up
 */
public record DirectoryConfig(
    String name,
    Path path,
    List<String> members,
    List<String> receiveOnly,
    List<String> exclude,
    Duration settle,
    long bigFileBytes,
    Duration bigSettle,
    Duration copyOpenAfter,
    Duration rescan,
    Duration trash,
    int maxDeletePercent,
    List<String> maxDeleteExempt,
    int minFreePercent,
    Duration maxLag) {
  public static final int MAX_DIRECTORIES = 16;

  /** A shorter quiet time could hide an edit within one tick of the kernel's file timestamps. */
  public static final Duration MIN_SETTLE = Duration.ofMillis(50);

  /** The limit on the paths in one index, including deleted ones. */
  public static final long MAX_ENTRIES = 20_000_000;

  public DirectoryConfig {
    members = List.copyOf(members);
    receiveOnly = List.copyOf(receiveOnly);
    exclude = List.copyOf(exclude);
    maxDeleteExempt = List.copyOf(maxDeleteExempt);
  }
}
