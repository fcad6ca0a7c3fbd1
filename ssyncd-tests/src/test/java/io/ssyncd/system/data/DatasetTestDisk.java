package io.ssyncd.system.data;

import io.ssyncd.testkit.DataHost;
import io.ssyncd.testkit.ExternalCommand;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;

/**
 * A host's file system as its operator uses it. Contents are lines of {@code sha256sum}; reading
 * them changes nothing, for no times of access are kept.
 */
abstract class DatasetTestDisk {
  static final String SET = "www";

  /** A directory of the set; with ZFS a dataset of its own. */
  static final String CHILD = "child";

  static final long BYTES = 128L << 20;

  /** What a daemon does by a command. */
  enum Step {
    SNAPSHOT,
    SEND,
    RECEIVE,
    GO_LIVE,
    STEP_DOWN
  }

  final DataHost host;

  DatasetTestDisk(DataHost host) {
    this.host = host;
  }

  /** The set's keys in the configuration. */
  abstract String configSettings();

  /** Makes an empty set at the live place. */
  abstract void create();

  /** Destroys all copies. */
  abstract void wipe();

  /** The contents of a generation in the copy; empty if it is not there. */
  abstract Set<String> generationContents(String generation);

  /** The contents of something that was set aside. */
  abstract Set<String> preservedCopyContents(String name);

  /** A shell's pattern for the arguments of that command. */
  abstract String commandPattern(Step step);

  /** Has the room of deleted files free now. */
  void reclaimFreeSpace() {}

  final Path livePath() {
    return host.mountPoint().resolve(SET);
  }

  final Set<String> liveContents() {
    return contents(livePath());
  }

  /** Empty if it is not there. */
  final Set<String> contents(Path directory) {
    String sums = "cd \"$0\" && find . -type f -exec sha256sum {} +";
    return new TreeSet<>(host.run("sh", "-c", sums, directory.toString()).out().lines().toList());
  }

  /** Runs a line at the top of the file system. */
  final ExternalCommand.Result sh(String line) {
    return host.run("sh", "-ec", "cd \"$0\"; " + line, host.mountPoint().toString());
  }
}
