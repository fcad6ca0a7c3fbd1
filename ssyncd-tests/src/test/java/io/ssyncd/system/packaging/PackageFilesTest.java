package io.ssyncd.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks the contents of the Debian packages without installing them. {@link PackageTest} tests the
 * installation.
 */
@Tag("packaging")
@Tag("short")
class PackageFilesTest {
  private static final String DOC = "usr/share/doc/";

  @BeforeAll
  static void requireDpkg() {
    assumeTrue(Files.exists(Path.of("/usr/bin/dpkg-deb")), "there is a dpkg");
  }

  /**
   * The owners and modes in a package must not depend on the build user or umask, and all files
   * must have one timestamp.
   */
  @ParameterizedTest
  @ValueSource(strings = {"ssyncd", "ssyncd-dkms"})
  void packagedFilesAreOwnedByRootAndShareOneTimestamp(String name) throws IOException {
    List<String> files = DebianPackage.fromCurrentBuild(name).files();
    assertThat(files)
        .hasSizeGreaterThan(10)
        .allMatch(line -> line.matches("(-rw-r--r--|[-d]rwxr-xr-x|l\\S+) root/root .*"));
    assertThat(files.stream().map(line -> line.split(" +")[3]).distinct()).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"ssyncd", "ssyncd-dkms"})
  void changelogStartsWithThePackageVersion(String name) throws IOException {
    DebianPackage built = DebianPackage.fromCurrentBuild(name);
    assertThat(built.readFile(DOC + name + "/changelog.gz"))
        .startsWith(name + " (" + field(built, "Version") + ") ");
  }

  private static String field(DebianPackage of, String name) {
    return of.readControlFile("control")
        .lines()
        .filter(line -> line.startsWith(name + ": "))
        .map(line -> line.substring(name.length() + 2))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void descriptionNamesHaproxy() throws IOException {
    assertThat(field(DebianPackage.fromCurrentBuild("ssyncd"), "Description")).contains("HAProxy");
  }

  @Test
  void configurationFileIsMarkedAsConffile() throws IOException {
    assertThat(DebianPackage.fromCurrentBuild("ssyncd").readControlFile("conffiles"))
        .isEqualTo("/etc/ssyncd/ssyncd.conf\n/etc/needrestart/conf.d/ssyncd.conf\n");
  }

  /** needrestart evaluates the file as Perl, and matches each unit against the keys of a hash. */
  @Test
  void needrestartSkipsSsyncdAndKeepsItsOtherRules() throws IOException {
    String rule =
        DebianPackage.fromCurrentBuild("ssyncd").readFile("etc/needrestart/conf.d/ssyncd.conf");
    String script =
        """
        use strict;
        my %nrconf = (override_rc => {qr(^dbus) => 0});
        eval shift;
        die $@ if $@;
        my $rules = $nrconf{override_rc};
        for my $unit (qw(dbus.service haproxy.service ssyncd.service ssyncd-other.service)) {
          print "$unit " if grep { $unit =~ $_ && !$rules->{$_} } keys %$rules;
        }
        """;

    assertThat(ExternalCommand.run(List.of("perl", "-e", script, rule)).assertSuccess().stdout())
        .isEqualTo("dbus.service ssyncd.service ");
  }

  /**
   * The package and the /opt installation share one systemd unit, which differs only in the paths
   * of the executables.
   */
  @Test
  void systemdUnitStartsThePackagedExecutable() throws IOException {
    assertThat(
            DebianPackage.fromCurrentBuild("ssyncd")
                .readFile("usr/lib/systemd/system/ssyncd.service"))
        .contains("\nExecStart=/usr/share/ssyncd/bin/ssyncd ")
        .doesNotContain("/opt/ssyncd/");
  }

  @Test
  void examplesIncludeTheLuaFilesForHaproxy() throws IOException {
    for (String name : List.of("ssyncd-wait.lua", "ssyncd-overrides.lua")) {
      String lua = "deploy/examples/" + name;
      assertThat(DebianPackage.fromCurrentBuild("ssyncd").readFile(DOC + "ssyncd/" + lua))
          .isEqualTo(Files.readString(Path.of("..", lua)));
    }
  }

  @Test
  void bundlesNativeCodeOnlyForLinux() throws IOException {
    List<String> libraries = new ArrayList<>();
    Path lib = DebianPackage.fromCurrentBuild("ssyncd").tree().resolve("usr/share/ssyncd/lib");
    try (var jars = Files.newDirectoryStream(lib, "*.jar")) {
      for (Path jar : jars) {
        try (ZipFile zip = new ZipFile(jar.toFile())) {
          zip.stream()
              .map(ZipEntry::getName)
              .filter(name -> name.matches(".*\\.(so|dll|dylib|jnilib|a)"))
              .forEach(libraries::add);
        }
      }
    }
    assertThat(libraries)
        .allMatch(name -> name.matches("(?i).*linux.*"))
        .contains(
            "jni/s390x-Linux/libjffi-1.2.so",
            "org/sqlite/native/Linux/aarch64/libsqlitejdbc.so",
            "META-INF/native/libconscrypt_openjdk_jni-linux-aarch_64.so");
  }

  @Test
  void copyrightFileCoversEveryBundledLibrary() throws IOException {
    DebianPackage built = DebianPackage.fromCurrentBuild("ssyncd");
    List<PathMatcher> named =
        Pattern.compile("[a-z][\\w-]*\\*\\.jar")
            .matcher(built.readFile(DOC + "ssyncd/copyright"))
            .results()
            .map(MatchResult::group)
            .map(pattern -> FileSystems.getDefault().getPathMatcher("glob:" + pattern))
            .toList();
    try (Stream<Path> files = Files.list(built.tree().resolve("usr/share/ssyncd/lib"))) {
      assertThat(files.map(Path::getFileName).filter(file -> file.toString().endsWith(".jar")))
          .hasSizeGreaterThan(40)
          .allMatch(
              jar ->
                  jar.toString().startsWith("ssyncd-")
                      || named.stream().anyMatch(pattern -> pattern.matches(jar)));
    }
  }
}
