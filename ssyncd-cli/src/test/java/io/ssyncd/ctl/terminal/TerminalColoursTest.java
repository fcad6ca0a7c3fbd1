package io.ssyncd.ctl.terminal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class TerminalColoursTest {
  @Test
  void enablesColoursOnTerminalByDefault() {
    assertThat(isColourEnabled("012", Map.of("TERM", "xterm"))).isTrue();
    assertThat(isColourEnabled("012", Map.of("TERM", "xterm", "NO_COLOR", ""))).isTrue();
  }

  @Test
  void disablesColoursForPipeDumbTerminalOrNoColor() {
    assertThat(isColourEnabled("02", Map.of("TERM", "xterm")))
        .as("into a file or a pipe")
        .isFalse();
    assertThat(isColourEnabled("012", Map.of("TERM", "xterm", "NO_COLOR", "1"))).isFalse();
    assertThat(isColourEnabled("012", Map.of("TERM", "dumb"))).isFalse();
    assertThat(isColourEnabled("012", Map.of())).isFalse();
  }

  private static boolean isColourEnabled(String streams, Map<String, String> environment) {
    return Terminal.parse(streams, environment).isColourEnabled(environment);
  }
}
