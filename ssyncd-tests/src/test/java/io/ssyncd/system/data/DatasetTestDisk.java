package io.ssyncd.system.data;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.SimulatedDatasetHost;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;

/**
 * One host's btrfs or ZFS file system in a dataset test. Directory contents are represented as
 * {@code sha256sum} output lines. Access times are disabled, so reading does not modify the
 * dataset.
 */
abstract class DatasetTestDisk {
  static final String SET = "www";

  /** The name of a subdirectory of the dataset. On ZFS, this subdirectory is a child dataset. */
  static final String CHILD = "child";

  static final long BYTES = 128L << 20;

  /** The dataset operations for which the daemon runs a zfs or btrfs command. */
  enum Step {
    SNAPSHOT,
    SEND,
    RECEIVE,
    GO_LIVE,
    STEP_DOWN
  }

  final SimulatedDatasetHost host;

  DatasetTestDisk(SimulatedDatasetHost host) {
    this.host = host;
  }

  /** Returns the dataset's settings for the daemon's configuration file. */
  abstract String configSettings();

  /** Creates an empty dataset at the path that the application uses. */
  abstract void create();

  /** Destroys all replicas of the dataset on this host. */
  abstract void destroyReplicas();

  /**
   * Returns the contents of a dataset snapshot in this host's replica, or an empty set if the
   * snapshot is missing.
   */
  abstract Set<String> generationContents(String generation);

  /**
   * Returns the contents of a dataset copy that the daemon preserved because it may hold
   * unreplicated changes.
   */
  abstract Set<String> preservedCopyContents(String name);

  /**
   * Returns a shell pattern that matches the arguments of the zfs or btrfs command for the given
   * step.
   */
  abstract String commandPattern(Step step);

  /** Makes the file system release the space of deleted files immediately. */
  void reclaimFreeSpace() {}

  final Path livePath() {
    return host.mountPoint().resolve(SET);
  }

  final Set<String> liveContents() {
    return contents(livePath());
  }

  /**
   * Returns a {@code sha256sum} line for each file below the directory, or an empty set if the
   * directory is missing.
   */
  final Set<String> contents(Path directory) {
    String sums = "cd \"$0\" && find . -type f -exec sha256sum {} +";
    return new TreeSet<>(
        host.run("sh", "-c", sums, directory.toString()).stdout().lines().toList());
  }

  /** Runs a shell command in the root directory of this file system. */
  final ExternalCommand.ExitCodeAndOutput runShell(String line) {
    return host.run("sh", "-ec", "cd \"$0\"; " + line, host.mountPoint().toString());
  }
}
