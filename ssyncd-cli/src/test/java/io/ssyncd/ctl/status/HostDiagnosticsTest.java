package io.ssyncd.ctl.status;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class HostDiagnosticsTest {
  @Test
  void returnsShortCommandOutputCompletely() throws IOException {
    assertThat(HostDiagnostics.runAndCaptureOutput(List.of("seq", "3"))).isEqualTo("1\n2\n3\n");
  }

  @Test
  void keepsNewestLinesOfCommandOutputThatExceedsSizeLimit() throws IOException {
    // The output has 40 MB, more than twice the limit.
    String output = HostDiagnostics.runAndCaptureOutput(List.of("seq", "1000000", "5999999"));

    assertThat(output.length()).isEqualTo(HostDiagnostics.MAX_BYTES);
    assertThat(output.substring(0, 8)).isEqualTo(6_000_000 - HostDiagnostics.MAX_BYTES / 8 + "\n");
    assertThat(output.substring(output.length() - 16)).isEqualTo("5999998\n5999999\n");
  }
}
