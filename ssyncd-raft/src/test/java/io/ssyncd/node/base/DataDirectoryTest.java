package io.ssyncd.node.base;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.log.LogRefusedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DataDirectoryTest {
  @TempDir Path directory;

  @Test
  void openCreatesAndLocksTheDirectory() throws Exception {
    Path made = directory.resolve("a/b");
    try (DataDirectory first = DataDirectory.open(made, "prod", "lb1", false)) {
      assertThat(first.readLastUpToDateTimeMs()).isEmpty();
      first.saveLastUpToDateTime(System.currentTimeMillis(), 7);
      assertThat(first.readLastUpToDateTimeMs()).isPresent();
      assertThat(first.readLastUpToDateLogIndex()).isEqualTo(7);
      assertThatExceptionOfType(LogRefusedException.class)
          .isThrownBy(() -> DataDirectory.open(made, "prod", "lb1", false))
          .withMessageContaining(made.toString())
          .withMessageContaining("process " + ProcessHandle.current().pid());
    }
    DataDirectory.open(made, "prod", "lb1", false).close();
  }

  @Test
  void openRestrictsPermissionsOnlyIfDirectoryBelongsToThisMember() throws Exception {
    Path log = Files.createDirectory(directory.resolve("log"));
    DataDirectory.open(directory, "prod", "lb1", false).close();
    for (Path open : new Path[] {directory, log, directory.resolve("identity")}) {
      Files.setAttribute(open, "unix:mode", 0755);
    }
    assertThatExceptionOfType(LogRefusedException.class)
        .isThrownBy(() -> DataDirectory.open(directory, "prod", "lb2", false));
    assertThat(Files.getAttribute(directory, "unix:mode")).isEqualTo(040755);

    DataDirectory.open(directory, "prod", "lb1", false).close();
    for (Path closed : new Path[] {directory, log, directory.resolve("identity")}) {
      assertThat((int) Files.getAttribute(closed, "unix:mode") & 077).as("%s", closed).isZero();
    }
  }

  @Test
  void warnsWhenTheDirectoryIsRemovedWhileOpen() throws Exception {
    Path made = directory.resolve("data");
    try (DataDirectory opened = DataDirectory.open(made, "prod", "lb1", false)) {
      opened.checkIfRemovedOrReplaced();
      assertThat(opened.removedOrReplacedWarning()).isNull();
      Files.move(made, directory.resolve("away"));
      opened.checkIfRemovedOrReplaced();
      assertThat(opened.removedOrReplacedWarning())
          .extracting("code")
          .isEqualTo("data-directory-gone");
      Files.createDirectory(made);
      Files.writeString(made.resolve("lock"), "another's");
      opened.checkIfRemovedOrReplaced();
      assertThat(opened.removedOrReplacedWarning())
          .extracting("text")
          .asString()
          .contains(made.toString());
    }
  }

  @Test
  void rejectsTheDirectoryOfAnotherMemberOrCluster() throws Exception {
    DataDirectory.open(directory, "prod", "lb1", false).close();
    for (String[] other : new String[][] {{"prod", "lb2"}, {"test", "lb1"}}) {
      assertThatExceptionOfType(LogRefusedException.class)
          .isThrownBy(() -> DataDirectory.open(directory, other[0], other[1], false))
          .withMessageContaining("member = lb1")
          .withMessageContaining("member = " + other[1])
          .withMessageContaining(directory.toString());
    }
    DataDirectory.open(directory, "prod", "lb1", false).close();
  }

  @Test
  void rejectsARegularFileAsDataDirectory() throws IOException {
    Path file = Files.writeString(directory.resolve("file"), "x");
    assertThatExceptionOfType(LogRefusedException.class)
        .isThrownBy(() -> DataDirectory.open(file, "prod", "lb1", false))
        .withMessageContaining(file.toString())
        .withMessageContaining("is a file");
    assertThatExceptionOfType(LogRefusedException.class)
        .isThrownBy(() -> DataDirectory.open(file.resolve("below"), "prod", "lb1", false))
        .withMessageContaining(file.toString());
  }

  @Test
  void rejectsACorruptIdentityFile() throws IOException {
    Files.write(directory.resolve("identity"), new byte[] {(byte) 0xff, (byte) 0xfe, 0});
    assertThatExceptionOfType(LogRefusedException.class)
        .isThrownBy(() -> DataDirectory.open(directory, "prod", "lb1", false))
        .withMessageContaining(directory.toString());
    Files.write(directory.resolve("identity"), new byte[10_000]);
    assertThatExceptionOfType(LogRefusedException.class)
        .isThrownBy(() -> DataDirectory.open(directory, "prod", "lb1", false))
        .withMessageContaining("identity");
  }

  @Test
  void namesTheIdentityFileWhicheverBitIsFlipped() throws Exception {
    DataDirectory.open(directory, "prod", "lb1", false).close();
    Path file = directory.resolve("identity");
    byte[] intact = Files.readAllBytes(file);
    for (int bit = 0; bit < 8 * intact.length; bit++) {
      byte[] damaged = intact.clone();
      damaged[bit / 8] ^= (byte) (1 << (bit % 8));
      Files.write(file, damaged);
      assertThatExceptionOfType(LogRefusedException.class)
          .isThrownBy(() -> DataDirectory.open(directory, "prod", "lb1", false))
          .withMessageContaining(file.toString());
    }
  }
}
