package io.ssyncd.system.packaging;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;

/**
 * A Debian package produced by the current build.
 *
 * @param file the path of the {@code .deb} file
 */
record DebianPackage(Path file) {
  static DebianPackage fromCurrentBuild(String name) throws IOException {
    Path target = UnpackedDistribution.currentBuild().home().getParent();
    try (Stream<Path> files = Files.list(target)) {
      return files
          .filter(file -> file.getFileName().toString().matches(name + "_.*_all\\.deb"))
          .findFirst()
          .map(DebianPackage::new)
          .orElseThrow(
              () -> new IllegalStateException("no " + name + " in " + target + ": mvn package"));
    }
  }

  /** Returns the contents of the named file from the package's control archive. */
  String readControlFile(String name) {
    return ExternalCommand.run(List.of("dpkg-deb", "-I", file.toString(), name))
        .assertSuccess()
        .stdout();
  }

  /**
   * Returns the directory from which the package was built, which is faster to read than the {@code
   * .deb} file.
   */
  Path tree() {
    return file.resolveSibling("debian")
        .resolve(file.getFileName().toString().replaceFirst("_.*", ""));
  }

  /** Returns the text of a file in the package, decompressed if its name ends in {@code .gz}. */
  String readFile(String path) throws IOException {
    try (InputStream in = Files.newInputStream(tree().resolve(path));
        InputStream text = path.endsWith(".gz") ? new GZIPInputStream(in) : in) {
      return new String(text.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /** Returns one line for each file in the package, in the format of {@code tar -tv}. */
  List<String> files() {
    return ExternalCommand.run(List.of("dpkg-deb", "-c", file.toString()))
        .assertSuccess()
        .stdout()
        .lines()
        .toList();
  }

  /**
   * Builds a copy of this package with a higher version and renamed jars, so that an upgrade
   * deletes the jars that a running daemon uses.
   */
  DebianPackage buildNewerVersion(Path to) {
    String script =
        """
        set -e
        dpkg-deb -R "$0" "$1.d"
        cd "$1.d"
        sed -i 's/^Version: .*/&+1/' DEBIAN/control
        rm -f DEBIAN/md5sums
        for jar in usr/share/ssyncd/lib/ssyncd-*.jar; do mv "$jar" "${jar%.jar}+1.jar"; done
        dpkg-deb --root-owner-group -Znone -b . "$1"
        """;
    ExternalCommand.run(
            List.of("sh", "-c", script, file.toAbsolutePath().toString(), to.toString()))
        .assertSuccess();
    return new DebianPackage(to);
  }
}
