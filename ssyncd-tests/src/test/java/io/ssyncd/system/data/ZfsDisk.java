package io.ssyncd.system.data;

import io.ssyncd.testkit.SimulatedDatasetHost;
import java.nio.file.Path;
import java.util.Set;

/** A ZFS pool for dataset tests. The replicated dataset has one child dataset. */
final class ZfsDisk extends DatasetTestDisk {
  ZfsDisk(Path dir) {
    super(SimulatedDatasetHost.createWithZfs(dir, BYTES));
    runShell("zfs set atime=off tank").assertSuccess();
  }

  @Override
  String configSettings() {
    return "zfs = tank/www, copies = tank/copies";
  }

  @Override
  void create() {
    runShell("zfs create -p tank/www/child").assertSuccess();
  }

  @Override
  void destroyReplicas() {
    runShell("zfs destroy -R tank/copies").assertSuccess();
  }

  @Override
  Set<String> generationContents(String generation) {
    return readViaClone(SET, "ssyncd-" + generation);
  }

  @Override
  Set<String> preservedCopyContents(String name) {
    runShell("zfs snapshot -r tank/copies/" + name + "@look").assertSuccess();
    Set<String> found = readViaClone(name, "look");
    runShell("zfs destroy -r tank/copies/" + name + "@look").assertSuccess();
    return found;
  }

  /**
   * Reads a snapshot through a temporary clone, because replicas are not mounted and zfs-fuse has
   * no {@code .zfs} directory.
   */
  private Set<String> readViaClone(String name, String snapshot) {
    if (runShell("zfs clone tank/copies/%s@%s tank/look".formatted(name, snapshot)).exitCode()
        != 0) {
      return Set.of();
    }
    runShell("zfs clone tank/copies/%s/child@%s tank/look/child".formatted(name, snapshot));
    Set<String> found = contents(host.mountPoint().resolve("look"));
    // Retry, because the clone stays busy until zfs-fuse has processed the unmount.
    runShell("until zfs destroy -r tank/look; do sleep 0.05; done").assertSuccess();
    return found;
  }

  @Override
  String commandPattern(Step step) {
    return switch (step) {
      case SNAPSHOT -> "snapshot *";
      case SEND -> "send */child@*";
      case RECEIVE -> "receive */child*";
      case GO_LIVE -> "rename * tank/www";
      case STEP_DOWN -> "rename tank/www *";
    };
  }
}
