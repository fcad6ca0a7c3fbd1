package io.ssyncd.testkit;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * An unpacked ssyncd distribution, whose programs the system tests run.
 *
 * @param home the directory that contains {@code bin} and {@code lib}
 */
public record UnpackedDistribution(Path home) {
  /** System property with the distribution's directory. The Maven build sets it. */
  public static final String PROPERTY = "ssyncd.distribution";

  public static UnpackedDistribution currentBuild() {
    String home = System.getProperty(PROPERTY);
    if (home == null) {
      throw new IllegalStateException(
          "-D" + PROPERTY + "=DIR is not set: the build leaves it in ssyncd-cli/target/ssyncd");
    }
    return fromDirectory(Path.of(home));
  }

  /**
   * Returns the release that the property {@code ssyncd.release} names, or else the current build.
   */
  public static UnpackedDistribution selectedRelease() {
    String release = System.getProperty("ssyncd.release");
    return release == null ? currentBuild() : release(release);
  }

  /**
   * Returns an earlier release, which is built on first use. The working directory must be that of
   * a module.
   */
  public static UnpackedDistribution release(String release) {
    List<String> build = List.of("../scripts/build-release", release);
    String home =
        ExternalCommand.run(Path.of("."), build, Duration.ofMinutes(20)).assertSuccess().stdout();
    return fromDirectory(Path.of(home.strip()));
  }

  /** Returns the distribution in the directory, after checking that its programs exist. */
  public static UnpackedDistribution fromDirectory(Path home) {
    UnpackedDistribution found = new UnpackedDistribution(home.toAbsolutePath());
    if (!Files.isExecutable(found.ssyncdPath()) || !Files.isExecutable(found.ssyncdctlPath())) {
      throw new IllegalStateException("no distribution in " + home + ": run mvn package first");
    }
    return found;
  }

  /** Returns false for 1.3.0 and earlier, which poll HAProxy for run-time changes instead. */
  public boolean hasClusterSocket() {
    return Files.exists(home.resolve("deploy/examples/ssyncd-overrides.lua"));
  }

  public Path ssyncdPath() {
    return home.resolve("bin/ssyncd");
  }

  public Path ssyncdctlPath() {
    return home.resolve("bin/ssyncdctl");
  }
}
