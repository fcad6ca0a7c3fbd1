package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that a pound.cfg that Pound would reject or misread is reported with its file name and line
 * number.
 */
class FarmConfigFaultsTest {
  @TempDir Path dir;

  /** In the test data, semicolons stand for line breaks. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "End | 1: End is not allowed outside a block",
        "ListenHTTP;Address ::1;Port 1;End;End | 5: End is not allowed outside a block",
        "BackEnd | 1: BackEnd is not allowed outside a block",
        "session | 1: session is not allowed outside a block",
        "Redirect \"http://x\" | 1: Redirect is not allowed outside a block",
        "ListenHTTP | 1: the ListenHTTP block has no End",
        "ListenHTTP;Address ::1;Port 1 | 1: the ListenHTTP block has no End",
        "ListenHTTP x | 1: ListenHTTP takes no argument",
        "ListenHTTPS;End | 1: the ListenHTTPS block has no Address",
        "ListenHTTP;Address ::1;End | 1: the ListenHTTP block has no Port",
        "ListenHTTP;Address a b | 2: Address must be followed by exactly one word",
        "ListenHTTP;Address | 2: Address must be followed by exactly one word",
        "ListenHTTP;Port 0 | 2: Port must be between 1 and 65535",
        "ListenHTTP;Port 080 | 2: Port must be between 1 and 65535",
        "ListenHTTP;Port http | 2: Port must be followed by a number",
        "ListenHTTP;ListenHTTP | 2: ListenHTTP is not allowed inside the ListenHTTP block that"
            + " starts on line 1",
        "ListenHTTP;BackEnd | 2: BackEnd is not allowed inside the ListenHTTP block that starts on"
            + " line 1",
        "ListenHTTP;Service;Service | 3: Service is not allowed inside the Service block that"
            + " starts on line 2",
        "ListenHTTP;Service;ListenHTTPS | 3: ListenHTTPS is not allowed inside the Service block"
            + " that starts on line 2",
        "Service;End;End | 3: End is not allowed outside a block",
        "Service x | 1: Service must be followed by a string in double quotes",
        "Service \"\" | 1: Service must be followed by a string in double quotes",
        "Service \"x | 1: Service must be followed by a string in double quotes",
        "Service;End # of service | 2: End takes no argument",
        "Service;BackEnd;Port 1;End | 2: the BackEnd block has no Address",
        "Service;BackEnd;Address 10.0.0.1;End | 2: the BackEnd block has no Port",
        "Service;BackEnd;Address app;End | 2: the BackEnd block has no Port",
        "Service;Emergency;End | 2: the Emergency block has no Address",
        "Service;BackEnd;Disabled yes | 3: Disabled must be followed by a number",
        "Service;BackEnd;Disabled 2 | 3: Disabled must be between 0 and 1",
        "Service;BackEnd;Disabled | 3: Disabled must be followed by a number",
        "Service;BackEnd;Port 65536 | 3: Port must be between 1 and 65535",
        "Service;BackEnd;Port +1 | 3: Port must be between 1 and 65535",
        "Service;BackEnd;Port 99999999999 | 3: Port must be followed by a number",
        "Service;BackEnd;BackEnd | 3: BackEnd is not allowed inside the BackEnd block that starts"
            + " on line 2",
        "Service;BackEnd;Address ::1;Port 1;Session | 5: Session is not allowed inside the BackEnd"
            + " block that starts on line 2",
        "Service;BackEnd;Redirect \"http://x\" | 3: Redirect is not allowed inside the BackEnd"
            + " block that starts on line 2",
        "Service;OrURLs;URL \"a\";BackEnd | 4: BackEnd is not allowed inside the OrURLs block that"
            + " starts on line 2",
        "Service;OrURLs;URL \"a\" | 2: the OrURLs block has no End",
        "Service;Redirect http://x | 2: Redirect must be followed by a string in double quotes",
        "Service;RedirectAppend 301 | 2: RedirectAppend must be followed by a string in double"
            + " quotes",
        "Service;Session;End | 2: the Session block has no Type",
        "Service;Session;Type IP;End | 2: the Session block has no TTL",
        "Service;Session;TTL 9;End | 2: the Session block has no Type",
        "Service;Session;Type COOKIE;TTL 9;End | 2: the Session block has no ID",
        "Service;Session;Type MAGIC | 3: Type must be IP, COOKIE, URL, PARM, BASIC or HEADER",
        "Service;Session;Type NONE | 3: Type must be IP, COOKIE, URL, PARM, BASIC or HEADER",
        "Service;Session;Type | 3: Type must be IP, COOKIE, URL, PARM, BASIC or HEADER",
        "Service;Session;Type IP;Type IP | 4: a second Type is not allowed in the Session block"
            + " that starts on line 2",
        "Service;Session;Type IP;TTL 0 | 4: TTL must not be 0",
        "Service;Session;Type IP;TTL soon | 4: TTL must be followed by a number",
        "Service;Session;Type IP;TTL 4294967296 | 4: TTL must be followed by a number",
        "Service;Session;Type IP;ID \"x\" | 4: ID must come after Type COOKIE, URL or HEADER",
        "Service;Session;Type URL;ID x | 4: ID must be followed by a string in double quotes",
        "Service;Session;Type IP;TTL 9;End;Session | 6: a second Session is not allowed in the"
            + " Service block that starts on line 1",
        "Service;Session;Type IP;TTL 9;Service | 5: Service is not allowed inside the Session block"
            + " that starts on line 2",
        "Service;Session IP 300 | 2: Session takes no argument",
        "Name a/b | 1: a farm name must be a file name, without a slash or a NUL: \"a/b\"",
        "Include x.cfg | 1: Include must be followed by a string in double quotes",
        "Include \"absent.cfg\" | 1: DIR/absent.cfg cannot be read: no such file or directory",
        "Include \".\" | 1: DIR/. is not a regular file",
        "IncludeDir \"absent\" | 1: DIR/absent cannot be read: no such file or directory",
      })
  void syntaxErrorIsReportedWithFileAndLine(String lines, String what) throws Exception {
    Path bad = file("bad.cfg", lines.replace(';', '\n'));

    assertThatThrownBy(() -> FarmConfig.read(bad))
        .isInstanceOf(FarmConfigException.class)
        .hasMessage(bad + ":" + what.replace("DIR", dir.toString()));
  }

  @Test
  void errorInAnIncludedFileNamesThatFile() throws Exception {
    Path included = file("inc.cfg", "\n\nPort x\n");
    Path main = file("main.cfg", "ListenHTTP\nInclude \"inc.cfg\"\n");

    assertThatThrownBy(() -> FarmConfig.read(main))
        .hasMessage(included + ":3: Port must be followed by a number");
  }

  @Test
  void reportsAnUnreadableFile() throws Exception {
    Path absent = dir.resolve("absent.cfg");

    assertThatThrownBy(() -> FarmConfig.read(absent))
        .isInstanceOf(FarmConfigException.class)
        .hasMessage(absent + ": " + absent + " cannot be read: no such file or directory");
    assertThatThrownBy(() -> FarmConfig.read(dir))
        .isInstanceOf(FarmConfigException.class)
        .hasMessage(dir + ": " + dir + " is not a regular file");
  }

  @Test
  void aFarmNameThatOverrunsPoundsBufferIsRefused() throws Exception {
    assertThat(FarmConfig.read(file("a.cfg", "Name " + "f".repeat(26))).name()).hasSize(26);
    Path bad = file("bad.cfg", "Name " + "f".repeat(27));

    assertThatThrownBy(() -> FarmConfig.read(bad))
        .isInstanceOf(FarmConfigException.class)
        .hasMessageStartingWith(bad + ":1: a farm name must have 1 to 26 bytes, but has 27");
  }

  @Test
  void rejectsConfigLineLongerThanPoundsLimit() throws Exception {
    String longest = "# " + "x".repeat(PoundConfigLineReader.MAX_LINE_BYTES - 2);
    assertThat(FarmConfig.read(file("good.cfg", longest + "\n" + longest)).listeners()).isEmpty();
    Path bad = file("bad.cfg", "\n" + longest + "x\n");

    assertThatThrownBy(() -> FarmConfig.read(bad))
        .isInstanceOf(FarmConfigException.class)
        .hasMessage(bad + ":2: the line is longer than 4095 bytes");
  }

  @Test
  void rejectsANulByte() throws Exception {
    Path bad = file("bad.cfg", "Name f1\nAddress \0\n");

    assertThatThrownBy(() -> FarmConfig.read(bad))
        .isInstanceOf(FarmConfigException.class)
        .hasMessage(bad + ":2: the line contains a NUL byte, so the file is not UTF-8 text");
  }

  /** These files look normal in an editor, but Pound misreads them. */
  @Test
  void rejectsUtf16AndByteOrderMarks() throws Exception {
    String text = "Name f1\nDaemon 0\n";
    byte[] unicode = text.getBytes(StandardCharsets.UTF_16);
    Path wide = Files.write(dir.resolve("utf16.cfg"), unicode);
    Path marked = Files.writeString(dir.resolve("bom.cfg"), "\ufeff" + text);

    assertThatThrownBy(() -> FarmConfig.read(wide))
        .hasMessageContainingAll(wide + ":1: ", "not UTF-8");
    assertThatThrownBy(() -> FarmConfig.read(marked))
        .hasMessageStartingWith(marked + ": " + marked + " begins with a byte-order mark");
    assertThat(FarmConfig.read(file("one.cfg", "Name f1\r")).name()).isEqualTo("f1");
    assertThat(FarmConfig.read(file("latin1.cfg", "# f\u00fcr alle\nName f1")).name())
        .isEqualTo("f1");
  }

  @Test
  @Tag("pound")
  void limitsFileSizeAndTotalIncludedSize() throws Exception {
    Path big = file("big.cfg", "#\n".repeat(PoundConfigLineReader.MAX_FILE_BYTES / 2) + "\n");
    file("part.inc", "#\n".repeat(PoundConfigLineReader.MAX_FILE_BYTES / 2));
    Path parts = file("parts.cfg", "Include \"part.inc\"\n".repeat(4));

    assertThatThrownBy(() -> FarmConfig.read(big))
        .isInstanceOf(FarmConfigException.class)
        .hasMessage(big + ": " + big + " is larger than 4194304 bytes");
    assertThatThrownBy(() -> FarmConfig.read(parts))
        .isInstanceOf(FarmConfigException.class)
        .hasMessage(
            parts
                + ":4: "
                + dir.resolve("part.inc")
                + " is larger than 16777216 bytes together with the files read before it");
  }

  @Test
  void rejectsRecursiveIncludesAndTooManyIncludedFiles() throws Exception {
    Path itself = file("itself.cfg", "Include \"itself.cfg\"\n");
    file("empty.inc", "");
    Path many = file("many.cfg", "Include \"empty.inc\"\n".repeat(PoundConfigLineReader.MAX_FILES));
    Files.createDirectory(dir.resolve("d"));
    for (int i = 0; i <= PoundConfigLineReader.MAX_DIRECTORY_FILES; i++) {
      file("d/" + i + ".cfg", "");
    }
    Path directory = file("directory.cfg", "IncludeDir \"d\"\n");

    assertThatThrownBy(() -> FarmConfig.read(itself))
        .isInstanceOf(FarmConfigException.class)
        .hasMessage(itself + ":1: too many files are included, or a file includes itself");
    assertThatThrownBy(() -> FarmConfig.read(many))
        .isInstanceOf(FarmConfigException.class)
        .hasMessage(many + ":1000: too many files are included, or a file includes itself");
    assertThatThrownBy(() -> FarmConfig.read(directory))
        .isInstanceOf(FarmConfigException.class)
        .hasMessage(
            directory + ":1: " + dir.resolve("d") + " contains more than 200 files to include");
  }

  private Path file(String name, String text) throws IOException {
    return Files.writeString(dir.resolve(name), text, StandardCharsets.ISO_8859_1);
  }
}
