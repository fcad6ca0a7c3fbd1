package io.ssyncd.system.files;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;

/**
 * Controls a file set's check and reload scripts on one host. Through flag files, a test can block
 * the scripts, make them fail, and see whether they are running. Each host mounts its own flag
 * directory at the same path.
 */
record CheckAndReloadControl(Path controlDirectory) {
  private static final String CHECK =
      """
      #!/bin/sh
      # Holds while it is told to; refuses what it is told to, and a file "names" that names another one by its full
      # path which is not there.
      : > %1$s/checks
      while [ -e %1$s/hold-checks ]; do sleep 0.02; done
      rm -f %1$s/checks
      if [ -e %1$s/refuses ]; then echo 'this host does not want it'; exit 1; fi
      if [ -e %2$s/names ] && ! grep -q right "$(cat %2$s/names)"; then echo 'it names nothing right'; exit 1; fi
      """;

  private static final String RELOAD =
      """
      #!/bin/sh
      : > %1$s/reloads
      while [ -e %1$s/hold-reloads ]; do sleep 0.02; done
      rm -f %1$s/reloads
      if [ -e %1$s/fails ]; then echo 'the service does not come up'; exit 1; fi
      echo "$(cat %1$s/name) $(cat %2$s/main)" >> %3$s/reloads
      """;

  /** Writes the check and reload scripts, which all hosts share. */
  static void writeScripts(Path dir, Path set) throws IOException {
    Files.createDirectory(controlMountPoint(dir));
    writeExecutable(dir.resolve("check"), CHECK.formatted(controlMountPoint(dir), set));
    writeExecutable(dir.resolve("reload"), RELOAD.formatted(controlMountPoint(dir), set, dir));
  }

  private static void writeExecutable(Path file, String text) throws IOException {
    Files.writeString(file, text);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  /** Returns the path at which each host mounts its own directory of flag files. */
  static Path controlMountPoint(Path dir) {
    return dir.resolve("own");
  }

  /**
   * Creates a member's directory of flag files and returns its path as seen by the test process.
   */
  static Path controlDirectoryOf(Path dir, String member) {
    try {
      Path controlDirectory = Files.createDirectories(dir.resolve(member + ".own"));
      Files.writeString(controlDirectory.resolve("name"), member);
      return controlDirectory;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static List<String> readReloadLog(Path dir) throws IOException {
    Path log = dir.resolve("reloads");
    return Files.exists(log) ? Files.readAllLines(log) : List.of();
  }

  /**
   * Creates a flag file that blocks the check or reload script, or makes it fail.
   *
   * @param flag {@code hold-checks}, {@code hold-reloads}, {@code refuses} (the check fails) or
   *     {@code fails} (the reload fails)
   */
  void setFlag(String flag) throws IOException {
    Files.writeString(controlDirectory.resolve(flag), "");
  }

  void clearFlag(String flag) throws IOException {
    Files.deleteIfExists(controlDirectory.resolve(flag));
  }

  /** Returns whether a script is running now. The argument is {@code checks} or {@code reloads}. */
  boolean isRunning(String flag) {
    return Files.exists(controlDirectory.resolve(flag));
  }

  /** Unblocks the check and reload scripts so that they can finish. */
  void releaseBlockedCommands() {
    try {
      clearFlag("hold-checks");
      clearFlag("hold-reloads");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
