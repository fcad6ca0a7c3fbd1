package io.ssyncd.daemon.settings.internal;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** No configuration can exhaust the heap or the stack of the daemon that reads it, or block it. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ConfigLimitsTest {
  @TempDir Path dir;

  private Path write(String name, String text) throws IOException {
    Files.createDirectories(dir.resolve(name).getParent());
    return Files.writeString(dir.resolve(name), text.replace("DIR", dir.toString()));
  }

  private Config load(String text) throws Exception {
    Path file = write("ssyncd.conf", text);
    return ConfigFileParser.resolveSubstitutions(ConfigFileParser.parse(file), file);
  }

  private void assertRefused(String text, String... fragments) {
    assertThatThrownBy(() -> load(text))
        .isInstanceOf(SettingsException.class)
        .hasMessageContainingAll(fragments);
  }

  private static String lines(int count, IntFunction<String> line) {
    return IntStream.rangeClosed(1, count).mapToObj(line).collect(joining("\n", "", "\n"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "\"part.conf\"",
        "\"part\"",
        "required(\"DIR/part.conf\")",
        "file(\"DIR/part\")",
        "url(\"file:DIR/part.conf\")",
        "\"file://DIR/part.conf\""
      })
  void everyFormOfIncludeHasTheLimits(String target) throws Exception {
    String text = "\nouter { include " + target + " }";
    Path part = write("part.conf", "a = 1");
    assertThat(load(text).getInt("outer.a")).isOne();

    try (RandomAccessFile sparse = new RandomAccessFile(part.toFile(), "rw")) {
      sparse.setLength(3L << 30);
    }
    assertRefused(text, "ssyncd.conf:2: with " + part, "limit of 1048576 bytes");

    write("part.conf", "a {".repeat(20_000));
    assertRefused(text, part + ":1: ", "nested more than 50 levels");

    Files.delete(part);
    ExternalCommand.run(List.of("mkfifo", part.toString())).assertSuccess();
    assertRefused(text, "ssyncd.conf:2: " + part + " is not a regular file");

    Files.delete(part);
    Files.createSymbolicLink(part, Path.of("/dev/zero"));
    assertRefused(text, part + " is not a regular file");
  }

  @Test
  void mainFileMustBeARegularFile() {
    assertThatThrownBy(() -> SettingsFile.read(Path.of("/dev/zero")))
        .hasMessage("/dev/zero: is not a regular file");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"url(\"http://127.0.0.1:1/a\")", "\"https://127.0.0.1:1/a\"", "classpath(\"a\")"})
  void includesOnlyLocalFiles(String target) {
    assertRefused("include " + target, "ssyncd.conf:1: only local files can be included");
  }

  @Test
  void smallIncludesShareTheLimits() throws Exception {
    write("text.conf", "#" + "x".repeat(100_000));
    assertRefused("include \"text\"\n".repeat(11), "ssyncd.conf:11: ", "1048576 bytes");

    for (int i = 0; i < 30; i++) {
      write(i + ".conf", ("include \"" + (i + 1) + "\"\n").repeat(2));
    }
    assertRefused("include \"0\"", "limit of 1000 includes");
    assertRefused("include \"ssyncd.conf\"", "includes itself");

    write("deep.conf", "a {".repeat(30) + "}".repeat(30));
    assertRefused("a {".repeat(30) + "include \"deep\"" + "}".repeat(30), "deep.conf:1: sections");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          conf       | a =    | [    | nested more than
          conf       | a      | .a   | nested more than
          conf       | a = ${ | a.   | nested more than
          json       | [      | [    | nested more than
          properties | a      | .a   | nested more than
          conf       | a = [  | 1,   | words, punctuation marks and lines
          conf       | a =    | "x"  | more than 1000 words
          conf       | a =    | {k:1}| more than 1000 words
          conf       | a = [  | ${b},| 1000 substitutions
          """)
  void refusesRepetition(String extension, String start, String unit, String message)
      throws Exception {
    write("part." + extension, start + unit.repeat(100_000) + "=1");
    assertRefused("include \"part\"", "part." + extension, message);
  }

  /** In each line, N stands for the line's number and P for that of the previous line. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          v0 = x          | vN = ${vP}${vP}
          v0 = [x]        | vN = ${vP} ${?vP}
          v0 = x          | vN = [${vP}, ${vP}]
          v0 = x          | vN { a = ${vP}, b = ${"vP"} }
          v = x           | v = ${v}${v}
          v = [x]         | v += ${v}
          v0.t = x        | vN.t = ${vP.t}${vP.t}
          v0.t = x        | vN.t.a = ${vP.t}, vN.t.b = ${vP.t}
          v0.t = x        | wN = ${vP}, vN.t = ${wN.t}${wN.t}
          v0.a.t = x      | wN = ${vP}, vN { a.t = ${wN.a.t}${wN.a.t} }
          v0 = x          | vN = ${wN}${wN}, wN = ${vP}
          """)
  void refusesSubstitutionsThatMultiply(String first, String line) throws Exception {
    String text =
        first + "\n" + lines(40, i -> line.replace("N", "" + i).replace("P", "" + (i - 1)));
    assertRefused(text, "ssyncd.conf:", "could expand to more than 16 MB");
    write("part.conf", text);
    assertRefused("outer { include \"part\" }", "part.conf:", "could expand");
  }

  @Test
  void refusesSubstitutionsThatMultiplyThroughIncludes() throws Exception {
    for (int i = 1; i <= 40; i++) {
      write(i + ".conf", "a = ${v%1$d}, b = ${v%1$d}".formatted(i - 1));
    }
    assertRefused(
        "v0 = x\n" + lines(40, i -> "v%1$d { include \"%1$d\" }".formatted(i)), "could expand");
  }

  @Test
  void refusesEndlessAppendsToOneKey() {
    assertRefused("a { b += 1 }\na.b += 2\n".repeat(400), "ssyncd.conf:251: this key has too many");
    assertRefused(lines(240, i -> "a = ${?a} { k" + i + " = 1 }"), "this key has too many");
    assertRefused(lines(800, i -> "list" + i % 4 + " += 1"), "this key has too many");
  }

  @Test
  void acceptsManyKeysOfOneNameThatCombineTheSameLists() throws Exception {
    String text =
        "sets { php.exclude = [a], images.exclude = [b] }\n"
            + lines(
                100, i -> "sets.s" + i + ".exclude = ${sets.php.exclude} ${sets.images.exclude}");

    assertThat(load(text).getStringList("sets.s100.exclude")).containsExactly("a", "b");
  }

  @Test
  void refusesLongChainsOfSubstitutions() {
    assertRefused(
        "v0 = x\n" + lines(999, i -> "v" + i + " { a = ${v" + (i - 1) + "} }"), "substitutions");
  }

  /** The reference is the library's own handling of includes, which release 1.3.0 used. */
  @Test
  void loadsALargeSiteAsTheLibraryDoes() throws Exception {
    write("site/members.conf", lines(250, i -> "lb" + i + " { port = ${port}, host = \"h\" }"));
    write("site/tls.conf", "include \"more\"\nkey = /etc/${ssyncd.node}.key // a { [ ${comment}");
    write("site/more.conf", "first = conf");
    write("site/more.json", "{\"first\": \"json\", \"second\": [1e+3, {}]}");
    write("site/more.properties", "second=properties\nthird.key=[{${");
    Files.createSymbolicLink(dir.resolve("masked.conf"), Path.of("/dev/null"));
    String text =
        "port = 7777\n"
            + "common { data-dir = /srv }\n"
            + "ssyncd = ${common} {\n"
            + "node =\n"
            + " lb1\n"
            + "include \"missing\"\n"
            + "include \"masked.conf\"\n"
            + "}\n"
            + "tls { include \"site/tls.conf\" }\n"
            + "members { include required(\"site/members\") }\n"
            + "text = \"\"\""
            + "{[".repeat(100)
            + "\n\"\"\"\"\n"
            + "quoted = \"\\\""
            + "[".repeat(100)
            + "\"\n"
            + lines(12, i -> "tables += t" + i)
            + "allow = ["
            + lines(5000, i -> "\"10.0.0." + i + "\",")
            + "]";

    assertThat(load(text).root())
        .isEqualTo(ConfigFactory.parseFile(dir.resolve("ssyncd.conf").toFile()).resolve().root());
    assertThat(load(text).getString("tls.third.key")).isEqualTo("[{${");
  }

  @ParameterizedTest
  @ValueSource(strings = {"site", "site.cfg", "site.CONF", "ssyncd.conf.local"})
  void includesAFileWithAnyName(String name) throws Exception {
    write(name, "node = lb2");
    assertThat(load("node = lb1\ninclude \"" + name + "\"").getString("node")).isEqualTo("lb2");
  }

  @Test
  void prefersTheNameWithAnExtension() throws Exception {
    write("site/notes", "");
    write("site.conf", "node = lb2");
    assertThat(load("include \"site\"").getString("node")).isEqualTo("lb2");
  }

  @ParameterizedTest
  @CsvSource({
    "conf.d/*.conf, cannot have a wildcard",
    "conf.d/*, cannot have a wildcard",
    "conf.d, conf.d cannot be read",
    "loop.conf, loop.conf cannot be read"
  })
  void skipsNoIncludeThatMayHaveSettings(String name, String message) throws Exception {
    write("conf.d/site.conf", "node = lb2");
    Files.createSymbolicLink(dir.resolve("loop.conf"), Path.of("loop.conf"));
    assertRefused("include \"" + name + "\"", "ssyncd.conf:1: ", message);
  }

  @ParameterizedTest
  @CsvSource({"conf, node = lb2", "json, {\"node\": \"lb2\"}", "properties, node=lb2"})
  void readsAnIncludeThatWindowsSaved(String extension, String line) throws Exception {
    write("site." + extension, "\uFEFF" + line + "\r\n");
    assertThat(load("include \"site\"").getString("node")).isEqualTo("lb2");
  }

  @Test
  void namesAMissingRequiredFile() {
    assertRefused(
        "include required(\"site\")", "ssyncd.conf:1: " + dir + "/site.conf does not exist");
  }
}
