package io.ssyncd.data.disk;

import static io.ssyncd.data.disk.TestDisk.EPOCH;
import static io.ssyncd.data.disk.TestDisk.generation;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.data.Dataset;
import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.api.Test;

class BtrfsDriverTest extends DriverContract {
  BtrfsDriverTest() {
    super(Dataset.FileSystem.BTRFS);
  }

  @Test
  void aQuietSetIsKnownWithoutASnapshot() throws IOException {
    assertThat(a.driver.mayHaveChanged(generation(1))).isFalse();
  }

  @Test
  void nestedSubvolumesAreNamedAndNeverDestroyed() throws IOException {
    a.host.run("btrfs", "subvolume", "create", a.file("nested").toString()).ok();
    a.write("nested/text", "in no snapshot");
    assertThat(a.driver.facts().nested()).containsExactly(a.set.name() + "/nested");

    a.driver.takeDown(EPOCH);
    a.snapshot(2);
    a.driver.shelve(EPOCH);

    assertThat(a.inCopies(a.set.name() + ".lost-7", "nested/text")).hasContent("in no snapshot");
  }

  @Test
  void aSetThatAContainerHasMountedIsInUse() {
    String elsewhere = a.host.mount() + "/a container";
    a.host.run("mount", "--mkdir", "--bind", a.host.mount() + "/" + a.set.name(), elsewhere).ok();

    assertThatThrownBy(() -> a.driver.takeDown(EPOCH)).hasMessageContaining("in use");
  }

  @Test
  void anEmptyDirectoryAtTheLivePlaceIsNothingToKeep() throws IOException {
    Files.createDirectory(b.file(""));

    b.goLive(1);

    assertThat(b.driver.facts().aside()).isEmpty();
  }

  @Test
  void aReflinkDoesNotBarTheWayBack() throws IOException {
    a.driver.takeDown(EPOCH);
    a.driver.shelve(EPOCH);
    b.goLive(1);
    b.host
        .run("cp", "--reflink=always", b.file("large").toString(), b.file("clone").toString())
        .ok();
    b.write("large", "changed");
    b.snapshot(2);

    a.pull(b, 2);

    a.goLive(2);
    assertThat(a.file("clone")).hasContent("x".repeat(LARGE));
  }
}
