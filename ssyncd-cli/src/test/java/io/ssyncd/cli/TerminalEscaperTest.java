package io.ssyncd.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class TerminalEscaperTest {
  @Test
  void leavesTextWithoutControlCharactersUnchanged() {
    assertThat(TerminalEscaper.escape("farm \u00e9 \\x1b")).isEqualTo("farm \u00e9 \\x1b");
    assertThat(TerminalEscaper.escapeByteString("k=\u00c3\u00ffz\\"))
        .isEqualTo("k=\u00c3\u00ffz\\");
  }

  @Test
  void escapesControlCharacters() {
    assertThat(TerminalEscaper.escape("a\u001b[2Jb\u009b1m\n")).isEqualTo("a\\x1b[2Jb\\x9b1m\\x0a");
    assertThat(TerminalEscaper.escapeByteString("a\u001b[2J\u007f")).isEqualTo("a\\x1b[2J\\x7f");
  }

  @Test
  void keepsUtf8CharactersWhoseBytesLookLikeControlCodes() {
    String euro =
        new String("\u20ac\u00e9".getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
    assertThat(TerminalEscaper.escapeByteString(euro)).isEqualTo(euro);
  }

  @Test
  void escapesC1ControlsInLatin1AndUtf8() {
    assertThat(TerminalEscaper.escapeByteString("\u009b1m")).isEqualTo("\\x9b1m");
    assertThat(TerminalEscaper.escapeByteString("\u00c2\u009b1m")).isEqualTo("\\xc2\\x9b1m");
    assertThat(TerminalEscaper.escapeByteString("\u00e2\u0082")).isEqualTo("\u00e2\\x82");
  }
}
