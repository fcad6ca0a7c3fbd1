package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.daemon.settings.Settings;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Checks that the configuration file is read correctly in the encodings and line endings of common
 * editors.
 */
class SettingsEncodingTest {
  private static final String TEXT =
      """
      # für alle
      ssyncd {
        node = lb1
        data-dir = "/var/lib/müller"
        include "members"
      }
      """;

  @TempDir Path dir;

  private Path file(String text, Charset as) throws Exception {
    Files.writeString(
        dir.resolve("members.conf"),
        "cluster { tls { enabled = false }, members { lb1 { address = \"127.0.0.1:7777\" } } }\n");
    return Files.write(dir.resolve("ssyncd.conf"), text.getBytes(as));
  }

  @ParameterizedTest
  @CsvSource({
    "UTF-8, '', LF",
    "UTF-8, '', CRLF",
    "UTF-8, '', CR",
    "UTF-8, BOM, LF",
    "UTF-8, BOM, CR",
    "UTF-16LE, BOM, CRLF",
    "UTF-16LE, '', CRLF",
    "UTF-16BE, BOM, LF",
    "UTF-16BE, '', CR",
  })
  void acceptsCommonEncodingsByteOrderMarksAndLineEndings(String charset, String mark, String end)
      throws Exception {
    String ends = end.replace("CR", "\r").replace("LF", "\n");
    String text = (mark.isEmpty() ? "" : "\ufeff") + TEXT.strip().replace("\n", ends);

    Settings settings = SettingsFile.read(file(text, Charset.forName(charset)));

    assertThat(settings.node().name()).isEqualTo("lb1");
    assertThat(settings.node().dataDirectory()).isEqualTo(Path.of("/var/lib/müller"));
    assertThat(settings.node().log().members()).containsOnlyKeys("lb1");
  }

  @Test
  void acceptsLatin1InCommentsButRejectsItInValues() throws Exception {
    String plain = TEXT.replace("müller", "mueller");
    assertThat(SettingsFile.read(file(plain, StandardCharsets.ISO_8859_1)).node().dataDirectory())
        .isEqualTo(Path.of("/var/lib/mueller"));

    Path bad = file(TEXT, StandardCharsets.ISO_8859_1);
    assertThatThrownBy(() -> SettingsFile.read(bad))
        .isInstanceOf(SettingsException.class)
        .hasMessageStartingWith(
            bad + ":4: ssyncd.data-dir contains a character that is not valid UTF-8");
  }

  @Test
  void errorInUtf16FileReportsFileAndLine() throws Exception {
    Path bad = file("\ufeff" + TEXT.replace("node", "nodes"), StandardCharsets.UTF_16LE);
    assertThatThrownBy(() -> SettingsFile.read(bad)).hasMessageContaining(bad + ":3: ssyncd.nodes");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          metrics.listen = 127.0.0.1:7780 | unexpected colon
          metrics.listen = “127.0.0.1:7780” | not curly or single quotes
          promotion.vip = [fd00::1] | unexpected colon
          promotion.gate = “strict” | not curly or single quotes
          promotion.vip = ['10.0.0.100'] | not curly or single quotes
          recent.enabled = true; | remove the semicolon
          recent { enabled = true }; | unexpected semicolon
          cluster.election-timeout = 2 | not 2; a number without a unit means milliseconds
          """)
  void namesTheCauseOfCommonSyntaxMistakes(String line, String cause) throws Exception {
    Path bad = file(TEXT.replace("node = lb1", "node = lb1\n" + line), StandardCharsets.UTF_8);

    assertThatThrownBy(() -> SettingsFile.read(bad)).hasMessageContainingAll(bad + ":4: ", cause);
  }

  @Test
  void namesTrailingNulCharactersAsTheCause() throws Exception {
    Path bad = file("ssyncd.node = lb1\n\0\0\0", StandardCharsets.UTF_8);

    assertThatThrownBy(() -> SettingsFile.read(bad)).hasMessageContaining("contains a NUL");
  }

  @Test
  void nulCharacterInAnIncludeIsAnError() throws Exception {
    Path bad = file(TEXT.replace("members", "\\u0000"), StandardCharsets.UTF_16LE);

    assertThatThrownBy(() -> SettingsFile.read(bad))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining("is not a valid path");
  }
}
