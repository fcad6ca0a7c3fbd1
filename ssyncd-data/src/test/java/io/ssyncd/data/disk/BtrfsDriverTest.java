package io.ssyncd.data.disk;

import static io.ssyncd.data.disk.TestDisk.EPOCH;
import static io.ssyncd.data.disk.TestDisk.generation;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.data.DataDriver;
import io.ssyncd.data.Dataset;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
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

  /** Steps down as a daemon does; of the set's name, its place and its copies. */
  static final class StepDown {
    public static void main(String[] words) throws IOException {
      DataDriver driver =
          Drivers.open(new Dataset(words[0], Dataset.FileSystem.BTRFS, words[1], words[2]));
      driver.takeDown(EPOCH);
      driver.shelve(EPOCH);
    }
  }

  @Test
  void whatAWriterThatCannotBeSeenWritesIsKept() throws IOException {
    try (OutputStream writer = Files.newOutputStream(a.file("text"))) {
      a.host
          .run(
              "setpriv",
              "--bounding-set=-sys_ptrace",
              "--inh-caps=-sys_ptrace",
              ProcessHandle.current().info().command().orElseThrow(),
              "-cp",
              System.getProperty("java.class.path"),
              StepDown.class.getName(),
              a.set.name(),
              a.host.mount().resolve(a.set.name()).toString(),
              a.host.mount().resolve("copies").toString())
          .ok();
      writer.write("too late".getBytes(StandardCharsets.UTF_8));
    }

    assertThat(a.inCopies(a.set.name() + ".lost-7", "text")).hasContent("too late");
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
