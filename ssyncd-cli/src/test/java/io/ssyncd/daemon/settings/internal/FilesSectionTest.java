package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.files.FileSet;
import io.ssyncd.node.Warning;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests parsing and validation of the {@code files} configuration section. */
class FilesSectionTest {
  @TempDir Path dir;

  private Settings read(String node, String address, String more, String files)
      throws IOException, SettingsException {
    Path file = dir.resolve("ssyncd.conf");
    Files.writeString(
        file,
        """
        ssyncd {
          node = %s
          data-dir = "%s/data"
          cluster {
            tls { enabled = false }
            members {
              lb1 { address = "%s" }, lb2 { address = "127.0.0.1:2" }
              w1 { address = "127.0.0.1:3", witness = true }
            }
          }
          %s
          files { %s }
        }
        """
            .formatted(node, dir, address, more, files));
    return SettingsFile.read(file);
  }

  private Settings read(String files) throws IOException, SettingsException {
    return read("lb1", "127.0.0.1:1", "", files);
  }

  private List<String> problems(String files) {
    return problems("127.0.0.1:1", "", files);
  }

  private List<String> problems(String address, String more, String files) {
    try {
      Settings settings = read("lb1", address, more, files);
      throw new AssertionError("it was taken: " + settings.files());
    } catch (IOException e) {
      throw new AssertionError(e);
    } catch (SettingsException e) {
      return e.problems();
    }
  }

  private static List<String> codes(Settings settings) {
    return settings.warnings().stream().map(Warning::code).toList();
  }

  @Test
  void fileSetsAreDisabledWithoutFilesSection() throws Exception {
    Path file =
        Files.writeString(
            dir.resolve("ssyncd.conf"),
            "ssyncd { node = a, cluster { tls { enabled = false }, members { a { address ="
                + " \"127.0.0.1:1\" } } } }");
    assertThat(SettingsFile.read(file).files()).isEmpty();
    assertThat(read("").files()).as("an empty one keeps what is in the log").contains(List.of());
  }

  @Test
  void readsAllFileSetKeysAndRequiresOnlyPath() throws Exception {
    List<FileSet> sets =
        read("""
        sets {
          haproxy {
            path = /srv/haproxy, members = [lb2, lb1]
            check = [/bin/sh, -c, "test -e /srv/haproxy/haproxy.cfg"], reload = /bin/true
            collect = by-hand, exclude = ["*.state", "cache/"], settle = 3 s, keep = 5
            only = [haproxy.cfg, "*.map", certs/]
          }
          "web.1" { path = /srv/web }
        }
        """)
            .files()
            .orElseThrow();

    assertThat(sets)
        .containsExactly(
            new FileSet(
                "haproxy",
                Path.of("/srv/haproxy"),
                List.of("lb2", "lb1"),
                List.of("/bin/sh", "-c", "test -e /srv/haproxy/haproxy.cfg"),
                List.of("/bin/true"),
                false,
                List.of("*.state", "cache/"),
                Duration.ofSeconds(3),
                5,
                List.of("haproxy.cfg", "*.map", "certs/")),
            new FileSet(
                "web.1",
                Path.of("/srv/web"),
                List.of(),
                List.of(),
                List.of(),
                true,
                List.of(),
                Duration.ofSeconds(1),
                10,
                List.of()));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "sets { x { } } | files.sets.x.path is missing",
        "sets { x { path = srv } } | files.sets.x.path must be an absolute path, not srv",
        "sets { x { path = /srv/a/../b } } | files.sets.x.path must not contain . or .. components;"
            + " write /srv/b",
        "sets { x { path = /etc/passwd } } | files.sets.x.path is not a directory",
        "sets { x { path = /etc } } | files.sets.x.path is the system directory /etc",
        "sets { x { path = / } } | files.sets.x.path is the system directory /",
        "sets { x { path = /proc/sys/net } } | files.sets.x.path is in a virtual file system",
        "sets { a { path = /srv/a }, b { path = /srv/a/b } } | files.sets.b.path overlaps with the"
            + " path of file set a, /srv/a",
        "sets { x { path = /srv/x, members = [lb3] } } | files.sets.x.members names lb3, which is"
            + " not in cluster.members",
        "sets { x { path = /srv/x, members = [w1] } } | files.sets.x.members names w1, which is a"
            + " witness",
        "sets { x { path = /srv/x, members = [lb1, lb1] } } | files.sets.x.members names lb1 twice",
        "sets { x { path = /srv/x, members = [] } } | files.sets.x.members is empty",
        "sets { x { path = /srv/x, check = haproxy } } | files.sets.x.check must be the absolute"
            + " path",
        "sets { x { path = /srv/x, reload = [] } } | files.sets.x.reload must be the absolute path",
        "sets { x { path = /srv/x, collect = never } } | files.sets.x.collect must be one of [auto,"
            + " by-hand]",
        "sets { x { path = /srv/x, exclude = [\"*\"] } } | files.sets.x.exclude has \"*\", which"
            + " would exclude the whole",
        "sets { x { path = /srv/x, exclude = [\"a/**\"] } } | files.sets.x.exclude has \"a/**\": **"
            + " is not supported",
        "sets { x { path = /srv/x, exclude = [/srv/x/a] } } | files.sets.x.exclude has"
            + " \"/srv/x/a\": write the pattern relative",
        "sets { x { path = /srv/x, exclude = [a/a/../a] } } | files.sets.x.exclude has"
            + " \"a/a/../a\": write the pattern relative",
        "sets { x { path = /etc, only = [hosts] } } | files.sets.x.path is the system directory",
        "sets { x { path = /srv/x, only = [a b] } } | files.sets.x.only has \"a b\" as one pattern",
        "sets { x { path = /srv/x, only = [] } } | files.sets.x.only is empty",
        "sets { x { path = /srv/x, only = a.cfg } } | files.sets.x.only has type STRING",
        "sets { x { path = /srv/x, only = [a/b] } } | files.sets.x.only has \"a/b\": each pattern"
            + " must match names",
        "sets { x { path = /srv/x, only = [\"..\"] } } | files.sets.x.only has \"..\": each pattern"
            + " must match names",
        "sets { x { path = /srv/x, settle = 1 ms } } | files.sets.x.settle must be between 100 ms"
            + " and",
        "sets { x { path = /srv/x, keep = 1 } } | files.sets.x.keep must be between 2 and 100, not"
            + " 1",
        "sets { x { path = /srv/x, chekc = /bin/true } } | files.sets.x.chekc is unknown; did you"
            + " mean check?",
        "sets { \"a b\" { path = /srv/x } } | is not a valid file set name",
        "plain-text = perhaps | files.plain-text has type",
      })
  void rejectsInvalidSettingWithFileLineAndKey(String files, String problem) {
    assertThat(problems(files))
        .singleElement()
        .asString()
        .startsWith(dir.resolve("ssyncd.conf") + ":12: ssyncd.files.")
        .contains(problem);
  }

  @Test
  void rejectsMoreThan32FileSets() {
    String many =
        IntStream.range(0, FileSet.MAX_SETS + 1)
            .mapToObj(i -> "s" + i + " { path = /srv/s" + i + " }")
            .collect(Collectors.joining(", "));
    assertThat(problems("sets { " + many + " }"))
        .singleElement()
        .asString()
        .contains("32 file sets");
  }

  /**
   * Other members can overwrite any file in a file set, so a set must not contain the daemon's own
   * data or configuration.
   */
  @ParameterizedTest
  @ValueSource(strings = {"", "/data", "/data/files"})
  void fileSetMustNotOverlapDataDirectoryOrConfigurationFile(String below) throws IOException {
    Files.createDirectories(dir.resolve("data"));
    assertThat(problems("sets { x { path = \"" + dir + below + "\" } }"))
        .singleElement()
        .asString()
        .containsAnyOf("overlaps with data-dir", "must not contain the configuration file");
  }

  @Test
  void resolvesSymlinksBeforeValidatingPath() throws IOException {
    Path link = Files.createSymbolicLink(dir.resolve("link"), Path.of("/etc"));
    assertThat(problems("sets { x { path = \"" + link + "\" } }"))
        .singleElement()
        .asString()
        .contains("is the system directory /etc");
  }

  @Test
  void fileSetMustNotContainCheckOrHookPrograms() throws IOException {
    Path set = Files.createDirectories(dir.resolve("set"));
    Path program = Files.writeString(set.resolve("check"), "#!/bin/sh\n");
    assertThat(program.toFile().setExecutable(true)).isTrue();

    assertThat(problems("sets { x { path = \"" + set + "\", check = \"" + program + "\" } }"))
        .singleElement()
        .asString()
        .contains("must not contain its own check program, " + program);
    String hooks = "hooks { any = \"" + program + "\" }";
    assertThat(problems("127.0.0.1:1", hooks, "sets { x { path = \"" + set + "\" } }"))
        .singleElement()
        .asString()
        .contains("must not contain hooks.any, " + program);
  }

  @Test
  void unencryptedFileReplicationBetweenHostsRequiresOptIn() throws Exception {
    String sets = "sets { x { path = /srv/x } }";
    assertThat(problems("192.0.2.1:1", "", sets))
        .singleElement()
        .asString()
        .contains("files.sets would be replicated in plain text", "files.plain-text = true");
    assertThat(codes(read("lb1", "192.0.2.1:1", "", "plain-text = true, " + sets)))
        .contains("files-plain-text");
    assertThat(codes(read(sets))).doesNotContain("files-plain-text");
  }

  /**
   * A missing check program is only a warning, because a balancer without HAProxy installed must
   * still replicate sessions.
   */
  @Test
  void warnsAboutMissingCheckProgramOnlyOnFileSetMembers() throws Exception {
    String sets = "sets { x { path = /srv/x, members = [lb1], check = /srv/none } }";
    Settings settings = read(sets);
    assertThat(settings.warnings())
        .filteredOn(warning -> warning.code().equals("files-program"))
        .singleElement()
        .satisfies(
            warning ->
                assertThat(warning.text())
                    .contains("files.sets.x.check", "/srv/none does not exist"));
    assertThat(codes(read("lb2", "127.0.0.1:1", "", sets))).doesNotContain("files-program");
    assertThat(codes(read("w1", "127.0.0.1:1", "", sets.replace("members = [lb1],", ""))))
        .doesNotContain("files-program");
  }

  @Test
  void reportsAllErrorsAtOnce() {
    assertThatExceptionOfType(SettingsException.class)
        .isThrownBy(() -> read("sets { a { path = /etc }, b { path = b, keep = 0 } }"))
        .satisfies(refused -> assertThat(refused.problems()).hasSize(3));
  }
}
