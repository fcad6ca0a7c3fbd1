package io.ssyncd.source.pound;

import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.file.ChecksumAttribute;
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
 * Saves the configuration that a running Pound loaded, in case pound.cfg changes and ssyncd then
 * restarts. Each farm has one owner-only file, for the most recent Pound process. The first line
 * identifies that process by boot ID, PID and start time.
 */
final class FarmConfigCache {
  private static final Logger log = LoggerFactory.getLogger(FarmConfigCache.class);

  private static final Path BOOT_ID_FILE = Path.of("/proc/sys/kernel/random/boot_id");

  private final Path directory;
  private final String farm;

  FarmConfigCache(Path directory, String farm) {
    this.directory = directory;
    this.farm = farm;
  }

  /** Returns the saved configuration if it belongs to the given Pound process. */
  Optional<PoundFarm> load(PeerProcess poundParentProcess) {
    Path file = cacheFilePath();
    try {
      String text = new String(ChecksumAttribute.readVerified(file), StandardCharsets.ISO_8859_1);
      return text.startsWith(cacheFileHeaderFor(poundParentProcess) + "\n")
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

  /** Saves the configuration of the given Pound process, replacing any earlier copy. */
  void save(PeerProcess poundParentProcess, PoundFarm loadedConfig) {
    try {
      String text =
          cacheFileHeaderFor(poundParentProcess)
              + "\n"
              + loadedConfig.configLinesAffectingSessions();
      byte[] content = text.getBytes(StandardCharsets.ISO_8859_1);
      writePrivateFile(cacheFilePath(), content);
      ChecksumAttribute.store(cacheFilePath(), content);
    } catch (IOException e) {
      log.warn(
          "Farm {}: cannot save a copy of Pound's running configuration. If you edit pound.cfg and"
              + " then restart ssyncd, restart Pound too, so that ssyncd knows which configuration"
              + " Pound uses. Cause: {}",
          farm,
          e.toString());
    }
  }

  /**
   * Atomically replaces a file, with owner-only permissions. Creates the directory if necessary.
   */
  static void writePrivateFile(Path file, byte[] content) throws IOException {
    Path written = file.resolveSibling(file.getFileName() + ".tmp");
    Files.createDirectories(
        file.toAbsolutePath().getParent(),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    Files.deleteIfExists(written);
    AtomicFile.replaceWithPermissions(file, written, content, "rw-------");
  }

  private Path cacheFilePath() {
    return directory.resolve(farm + ".cfg");
  }

  private static String cacheFileHeaderFor(PeerProcess poundParentProcess) throws IOException {
    String boot = Files.readString(BOOT_ID_FILE, StandardCharsets.US_ASCII).strip();
    return "# " + boot + " " + poundParentProcess.pid() + " " + poundParentProcess.startTicks();
  }
}
