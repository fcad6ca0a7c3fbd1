package io.ssyncd.log.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskErrorsTest {
  /** Reading this file from offset 0 fails with EIO, because memory address 0 is not mapped. */
  private static final Path UNREADABLE = Path.of("/proc/self/mem");

  @TempDir Path directory;

  private static Throwable readErrorViaChannel(Path file) {
    return catchThrowable(() -> Files.readAllBytes(file));
  }

  private static Throwable readErrorViaStream(Path file) {
    return catchThrowable(
        () -> {
          try (InputStream in = new FileInputStream(file.toFile())) {
            assertThat(in.read()).isNegative();
          }
        });
  }

  @Test
  void recognisesReadErrorAnywhereInExceptionCauseChain() {
    assertThat(DiskErrors.isCausedByDiskError(readErrorViaChannel(UNREADABLE))).isTrue();
    Throwable wrapped = new Exception(new RuntimeException(readErrorViaStream(UNREADABLE)));
    assertThat(DiskErrors.isCausedByDiskError(wrapped)).isTrue();
  }

  @Test
  void recognisesAFullDisk() {
    Throwable full = catchThrowable(() -> Files.write(Path.of("/dev/full"), new byte[1]));
    assertThat(DiskErrors.isCausedByDiskError(full)).isTrue();
  }

  @Test
  void invalidPathIsNotADiskError() throws IOException {
    Path belowAFile = Files.createFile(directory.resolve("file")).resolve("below");
    for (Path wrong : new Path[] {directory, directory.resolve("missing"), belowAFile}) {
      assertThat(readErrorViaChannel(wrong))
          .isNotNull()
          .matches(e -> !DiskErrors.isCausedByDiskError(e));
      assertThat(readErrorViaStream(wrong))
          .isNotNull()
          .matches(e -> !DiskErrors.isCausedByDiskError(e));
    }
    assertThat(DiskErrors.isAccessible(belowAFile)).isFalse();
    assertThat(DiskErrors.isAccessible(directory)).isTrue();
  }

  @Test
  void checksumMismatchIsNotADiskError() {
    assertThat(DiskErrors.isCausedByDiskError(new IOException("its checksum is wrong"))).isFalse();
  }
}
