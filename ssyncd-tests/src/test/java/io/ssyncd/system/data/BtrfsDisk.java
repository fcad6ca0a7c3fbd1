package io.ssyncd.system.data;

import io.ssyncd.testkit.SimulatedDatasetHost;
import java.nio.file.Path;
import java.util.Set;

/** A btrfs test file system on which the dataset is a subvolume. */
final class BtrfsDisk extends DatasetTestDisk {
  private final Path copies;

  BtrfsDisk(Path dir) {
    super(SimulatedDatasetHost.createWithBtrfs(dir, BYTES));
    copies = host.mountPoint().resolve("copies");
    host.run("mount", "-o", "remount,noatime", host.mountPoint().toString()).assertSuccess();
  }

  @Override
  String configSettings() {
    return "btrfs = \"%s\", copies = \"%s\"".formatted(livePath(), copies);
  }

  @Override
  void create() {
    runShell("btrfs subvolume create www; mkdir www/child").assertSuccess();
  }

  @Override
  void reclaimFreeSpace() {
    runShell("btrfs filesystem sync .").assertSuccess();
  }

  @Override
  void destroyReplicas() {
    runShell("find copies -inum 256 -prune -exec btrfs subvolume delete {} +; rm -r copies")
        .assertSuccess();
  }

  @Override
  Set<String> generationContents(String generation) {
    return contents(copies.resolve(SET + "@ssyncd-" + generation));
  }

  @Override
  Set<String> preservedCopyContents(String name) {
    return contents(copies.resolve(name));
  }

  @Override
  String commandPattern(Step step) {
    return switch (step) {
      case SNAPSHOT -> "subvolume snapshot -r *";
      case SEND -> "send -q *";
      case RECEIVE -> "receive *";
      case GO_LIVE -> "subvolume snapshot /*";
      case STEP_DOWN -> "property set * ro true";
    };
  }
}
