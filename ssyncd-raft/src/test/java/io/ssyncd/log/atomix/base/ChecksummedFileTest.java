package io.ssyncd.log.atomix.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ChecksummedFileTest {
  @Test
  void overwritesInPlaceOnlyWhileTheSizeStaysTheSame(@TempDir Path directory) throws Exception {
    ChecksummedFile file = new ChecksummedFile(directory, "marks", 100);
    file.overwrite(new byte[] {1, 2});
    Path original = Files.createLink(directory.resolve("link"), file.path());

    file.overwrite(new byte[] {3, 4});
    assertThat(file.read()).containsExactly(3, 4);
    assertThat(Files.isSameFile(original, file.path())).isTrue();

    file.overwrite(new byte[] {5});
    assertThat(file.read()).containsExactly(5);
    assertThat(Files.isSameFile(original, file.path())).isFalse();
  }
}
