package io.ssyncd.testkit.release;

import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Random;

/**
 * Applies a reproducible set of file edits to a directory tree, to test the replication of file
 * sets and datasets.
 */
final class TestDirectoryEditor {
  private static final List<String> MODES = List.of("rw-r--r--", "rw-------", "rwxr-x---");

  private TestDirectoryEditor() {}

  /**
   * Rewrites a text file, adds a binary file, deletes an older one, changes a mode and retargets a
   * symbolic link. The result differs for each round.
   */
  static void editTestFilesForRound(Path root, int round) {
    try {
      Path keys = Files.createDirectories(root.resolve("keys"));
      Files.setPosixFilePermissions(keys, PosixFilePermissions.fromString("rwxr-x---"));
      writeFileWithMode(
          root.resolve("main.cfg"), ("round " + round + "\n").getBytes(StandardCharsets.UTF_8), 0);
      writeFileWithMode(root.resolve("empty"), new byte[0], round);
      byte[] binary = new byte[48];
      new Random(round).nextBytes(binary);
      writeFileWithMode(keys.resolve(round + ".key"), binary, round);
      if (NetworkNamespace.isRunningAsRoot()) {
        // Only root can change a file's owner. On Debian, UID 1 is the user daemon and GID 2 is the
        // group bin.
        Files.setAttribute(keys.resolve(round + ".key"), "unix:uid", 1);
        Files.setAttribute(keys.resolve(round + ".key"), "unix:gid", 2);
      }
      Files.deleteIfExists(keys.resolve((round - 2) + ".key"));
      Files.deleteIfExists(root.resolve("current"));
      Files.createSymbolicLink(root.resolve("current"), Path.of("keys", round + ".key"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void writeFileWithMode(Path file, byte[] content, int fileModeIndex)
      throws IOException {
    Files.write(file, content);
    Files.setPosixFilePermissions(
        file, PosixFilePermissions.fromString(MODES.get(fileModeIndex % MODES.size())));
  }
}
