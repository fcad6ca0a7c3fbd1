package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.daemon.settings.Settings;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks the encodings, line endings and syntax mistakes of common editors. */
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
  @CsvSource({"'', LF", "'', CRLF", "'', CR", "BOM, LF", "BOM, CRLF"})
  void acceptsByteOrderMarksAndLineEndings(String mark, String end) throws Exception {
    String ends = end.replace("CR", "\r").replace("LF", "\n");
    String text = (mark.isEmpty() ? "" : "\ufeff") + TEXT.strip().replace("\n", ends);

    Settings settings = SettingsFile.read(file(text, StandardCharsets.UTF_8));

    assertThat(settings.node().name()).isEqualTo("lb1");
    assertThat(settings.node().dataDirectory()).isEqualTo(Path.of("/var/lib/müller"));
    assertThat(settings.node().log().members()).containsOnlyKeys("lb1");
  }

  @ParameterizedTest
  @CsvSource({
    "ISO-8859-1, line 4 contains an invalid byte",
    "UTF-16, line 1 contains an invalid byte",
    "UTF-16LE, line 1 contains a NUL byte",
    "UTF-16BE, line 1 contains a NUL byte"
  })
  void saysThatAFileOrAnIncludeIsNotUtf8(String charset, String detail) throws Exception {
    String text = TEXT.replace("für", "fuer");
    String problem = " is not UTF-8 text (" + detail + "); save it as UTF-8";
    Path main = file(text, Charset.forName(charset));
    assertThatThrownBy(() -> SettingsFile.read(main)).hasMessage(main + ": the file" + problem);

    file(text, StandardCharsets.UTF_8);
    Path included =
        Files.writeString(dir.resolve("members.conf"), "a=1\n\n\nb=ü", Charset.forName(charset));
    assertThatThrownBy(() -> SettingsFile.read(main))
        .hasMessageEndingWith(": " + included + problem);
  }

  @Test
  void latin1InACommentOnlyCausesAWarning() throws Exception {
    Path main = file(TEXT.replace("müller", "mueller"), StandardCharsets.ISO_8859_1);
    List<String> warnings = new ArrayList<>();

    assertThat(ConfigFileParser.parse(main, warnings::add).getString("ssyncd.node"))
        .isEqualTo("lb1");
    assertThat(warnings).singleElement().asString().contains("is not UTF-8 text (line 1");
  }

  @Test
  void readsTheFirstKeyOfAPropertiesFileWithByteOrderMarkAndCrlf() throws Exception {
    Files.writeString(dir.resolve("node.properties"), "\ufeffnode=lb1\r\n");
    Path main = file(TEXT.replace("node = lb1", "include \"node\""), StandardCharsets.UTF_8);
    assertThat(SettingsFile.read(main).node().name()).isEqualTo("lb1");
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
    Path bad = file(TEXT.replace("members", "\\u0000"), StandardCharsets.UTF_8);

    assertThatThrownBy(() -> SettingsFile.read(bad))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining("is not a valid path");
  }
}
