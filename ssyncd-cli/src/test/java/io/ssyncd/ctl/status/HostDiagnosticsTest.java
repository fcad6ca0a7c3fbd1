package io.ssyncd.ctl.status;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostDiagnosticsTest {
  @Test
  void returnsShortCommandOutputCompletely() throws IOException {
    assertThat(HostDiagnostics.runAndCaptureOutput(List.of("seq", "3"))).isEqualTo("1\n2\n3\n");
  }

  @Test
  void keepsNewestLinesOfCommandOutputThatExceedsSizeLimit() throws IOException {
    // The output has 35 MB, more than twice the limit. The limit falls inside a line of 7 bytes.
    String output =
        HostDiagnostics.runAndCaptureOutput(
            List.of("sh", "-c", "yes oldest | head -n 4999999; echo newest"));

    assertThat(output.length()).isEqualTo(HostDiagnostics.MAX_BYTES / 7 * 7);
    assertThat(output.substring(0, 7)).isEqualTo("oldest\n");
    assertThat(output.substring(output.length() - 14)).isEqualTo("oldest\nnewest\n");
  }

  @Test
  void dropsPartialFirstLineOfLogFileThatExceedsSizeLimit(@TempDir Path dir) throws IOException {
    Path log = dir.resolve("ssyncd.log");
    Files.writeString(log, "x".repeat(HostDiagnostics.MAX_BYTES) + " secret\nnewest\n");

    assertThat(HostDiagnostics.readTail(log)).isEqualTo("newest\n");

    Files.writeString(log, "x".repeat(HostDiagnostics.MAX_BYTES) + " secret");
    assertThat(HostDiagnostics.readTail(log)).isEmpty();
  }
}
