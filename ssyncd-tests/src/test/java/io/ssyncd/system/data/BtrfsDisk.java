package io.ssyncd.system.data;

import io.ssyncd.testkit.DataHost;
import java.nio.file.Path;
import java.util.Set;

/** The set is a subvolume. */
final class BtrfsDisk extends Disk {
  private final Path copies;

  BtrfsDisk(Path dir) {
    super(DataHost.btrfs(dir, BYTES));
    copies = host.mount().resolve("copies");
    host.run("mount", "-o", "remount,noatime", host.mount().toString()).ok();
  }

  @Override
  String keys() {
    return "btrfs = \"%s\", copies = \"%s\"".formatted(place(), copies);
  }

  @Override
  void create() {
    sh("btrfs subvolume create www; mkdir www/child").ok();
  }

  @Override
  void reclaim() {
    sh("btrfs filesystem sync .").ok();
  }

  @Override
  void wipe() {
    sh("find copies -inum 256 -prune -exec btrfs subvolume delete {} +; rm -r copies").ok();
  }

  @Override
  Set<String> copy(String generation) {
    return contents(copies.resolve(SET + "@ssyncd-" + generation));
  }

  @Override
  Set<String> aside(String name) {
    return contents(copies.resolve(name));
  }

  @Override
  String pattern(Step step) {
    return switch (step) {
      case SNAPSHOT -> "subvolume snapshot -r *";
      case SEND -> "send -q *";
      case RECEIVE -> "receive *";
      case GO_LIVE -> "subvolume snapshot /*";
      case STEP_DOWN -> "property set * ro true";
    };
  }
}
