package io.ssyncd.system.data;

import io.ssyncd.testkit.DataHost;
import java.nio.file.Path;
import java.util.Set;

/** The set is a dataset with a child. */
final class ZfsDisk extends Disk {
  ZfsDisk(Path dir) {
    super(DataHost.zfs(dir, BYTES));
    sh("zfs set atime=off tank").ok();
  }

  @Override
  String keys() {
    return "zfs = tank/www, copies = tank/copies";
  }

  @Override
  void create() {
    sh("zfs create -p tank/www/child").ok();
  }

  @Override
  void wipe() {
    sh("zfs destroy -R tank/copies").ok();
  }

  @Override
  Set<String> copy(String generation) {
    return cloned(SET, "ssyncd-" + generation);
  }

  @Override
  Set<String> aside(String name) {
    sh("zfs snapshot -r tank/copies/" + name + "@look").ok();
    Set<String> found = cloned(name, "look");
    sh("zfs destroy -r tank/copies/" + name + "@look").ok();
    return found;
  }

  /** Copies are not mounted, and zfs-fuse has no {@code .zfs}. */
  private Set<String> cloned(String name, String snapshot) {
    if (sh("zfs clone tank/copies/%s@%s tank/look".formatted(name, snapshot)).exit() != 0) {
      return Set.of();
    }
    sh("zfs clone tank/copies/%s/child@%s tank/look/child".formatted(name, snapshot));
    Set<String> found = contents(host.mount().resolve("look"));
    // It is busy until zfs-fuse has heard of the unmounting.
    sh("until zfs destroy -r tank/look; do sleep 0.05; done").ok();
    return found;
  }

  @Override
  String pattern(Step step) {
    return switch (step) {
      case SNAPSHOT -> "snapshot *";
      case SEND -> "send */child@*";
      case RECEIVE -> "receive */child*";
      case GO_LIVE -> "rename * tank/www";
      case STEP_DOWN -> "rename tank/www *";
    };
  }
}
