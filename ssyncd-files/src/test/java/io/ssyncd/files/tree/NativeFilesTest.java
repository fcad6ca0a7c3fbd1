package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NativeFilesTest {
  @TempDir Path dir;

  @Test
  void detectsWriterUntilItClosesTheFile() throws Exception {
    Path file = Files.createFile(dir.resolve("a"));
    assertThat(NativeFiles.isBeingWritten(file)).isFalse();
    try (OutputStream writer = Files.newOutputStream(file, StandardOpenOption.APPEND)) {
      assertThat(writer).isNotNull();
      assertThat(NativeFiles.isBeingWritten(file)).isTrue();
    }
    assertThat(NativeFiles.isBeingWritten(file)).isFalse();
    assertThat(NativeFiles.isBeingWritten(dir.resolve("missing"))).isFalse();
  }

  /**
   * The probe takes a file lease, and the default lease-break signal (SIGIO) would terminate the
   * JVM.
   */
  @Test
  void checkingForOpenWritersDoesNotDisturbConcurrentWriter() throws Exception {
    Path file = Files.createFile(dir.resolve("a"));
    CompletableFuture<Void> writer = CompletableFuture.runAsync(() -> write(file));
    int probeCount = 0;
    while (!writer.isDone()) {
      boolean unused = NativeFiles.isBeingWritten(file);
      probeCount++;
    }
    writer.join();
    assertThat(probeCount).isPositive();
    assertThat(file).hasSize(3_000);
  }

  private static void write(Path file) {
    try {
      for (int i = 0; i < 3_000; i++) {
        Files.write(file, new byte[1], StandardOpenOption.APPEND);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
