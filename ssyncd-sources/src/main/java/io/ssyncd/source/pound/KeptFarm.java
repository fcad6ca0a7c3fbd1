package io.ssyncd.source.pound;

import io.ssyncd.log.file.AtomicFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A copy of what a Pound read when it started, for when this daemon is started again and the file
 * has been changed meanwhile. One for each farm, of the process that was seen last; for the owner
 * alone. Its first line names the process: by the boot, its pid and its start.
 */
final class KeptFarm {
  private static final Logger log = LoggerFactory.getLogger(KeptFarm.class);

  private static final Path BOOT = Path.of("/proc/sys/kernel/random/boot_id");

  private final Path directory;
  private final String farm;

  KeptFarm(Path directory, String farm) {
    this.directory = directory;
    this.farm = farm;
  }

  /** What that process read, if a copy of it is kept. */
  Optional<PoundFarm> of(PeerProcess monitor) {
    Path file = file();
    try {
      String first;
      try (var lines = Files.newBufferedReader(file, StandardCharsets.ISO_8859_1)) {
        first = lines.readLine();
      }
      return heading(monitor).equals(first)
          ? Optional.of(PoundFarm.read(file, farm))
          : Optional.empty();
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (IOException | FarmConfigException e) {
      log.warn(
          "Farm {}: cannot read {}, the saved copy of Pound's running configuration: {}",
          farm,
          file,
          e.toString());
      return Optional.empty();
    }
  }

  /** Keeps what that process read, in place of what was kept before. */
  void keep(PeerProcess monitor, PoundFarm read) {
    try {
      String text = heading(monitor) + "\n" + read.text();
      replace(file(), text.getBytes(StandardCharsets.ISO_8859_1));
    } catch (IOException e) {
      log.warn(
          "Farm {}: cannot save a copy of Pound's running configuration. If you edit pound.cfg and"
              + " then restart ssyncd, restart Pound too, so that ssyncd knows which configuration"
              + " Pound uses. Cause: {}",
          farm,
          e.toString());
    }
  }

  /** Replaces a file that only this daemon's user may read, and its directory if it is missing. */
  static void replace(Path file, byte[] content) throws IOException {
    Path written = file.resolveSibling(file.getFileName() + ".tmp");
    Files.createDirectories(
        file.toAbsolutePath().getParent(),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    Files.deleteIfExists(written);
    AtomicFile.replaceWithMode(file, written, content, "rw-------");
  }

  private Path file() {
    return directory.resolve(farm + ".cfg");
  }

  private static String heading(PeerProcess monitor) throws IOException {
    String boot = Files.readString(BOOT, StandardCharsets.US_ASCII).strip();
    return "# " + boot + " " + monitor.pid() + " " + monitor.startTicks();
  }
}
