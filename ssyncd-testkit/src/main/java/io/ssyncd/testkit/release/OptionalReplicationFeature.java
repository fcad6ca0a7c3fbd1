package io.ssyncd.testkit.release;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** A kind of state that a {@link ReleaseTestbed} can replicate in addition to Pound sessions. */
public enum OptionalReplicationFeature {
  RECENT("xt_recent tables", "ip", "iptables-legacy", "ip6tables-legacy"),
  NFT("nftables maps", "ip", "nft"),
  STICK_TABLES("stick tables", "ip"),
  /** Needs {@link #STICK_TABLES}, which starts HAProxy. */
  OVERRIDES("HAProxy overrides", "ip"),
  SHARED_DIRECTORY("the shared directory"),
  FILE_SET("the file set"),
  DATASET("the dataset", "mkfs.btrfs", "btrfs", "btrfstune");

  private final String description;

  @SuppressWarnings(
      // Error Prone's warning about mutable enum fields does not apply, because the list comes from
      // List.of.
      "ImmutableEnumChecker")
  private final List<String> programs;

  OptionalReplicationFeature(String description, String... programs) {
    this.description = description;
    this.programs = List.of(programs);
  }

  /** Returns why this machine cannot test the feature, or empty if it can. */
  public Optional<String> findMissingPrerequisite() {
    if (this != FILE_SET && this != SHARED_DIRECTORY && !NetworkNamespace.isRunningAsRoot()) {
      return Optional.of("root is required");
    }
    if (this == DATASET && !Files.exists(Path.of("/dev/loop-control"))) {
      return Optional.of("this machine has no loop devices");
    }
    if ((this == STICK_TABLES || this == OVERRIDES) && !HaproxyProcess.isInstalled()) {
      return Optional.of("HAProxy is not installed (scripts/install-packages long-tests)");
    }
    return programs.stream()
        .filter(program -> ExternalCommand.findExecutable(program).isEmpty())
        .findFirst()
        .map(program -> program + " is not installed (scripts/install-packages long-tests)");
  }

  @Override
  public String toString() {
    return description;
  }
}
