package io.ssyncd.files.tree;

import io.ssyncd.log.file.AtomicFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records which cluster wrote the version markers of a file set's directory. A version number is a
 * log index, so it means nothing in another cluster. Trusting it there would overwrite files
 * without conflict copies, or publish old files as edits. Not thread-safe.
 */
final class ClusterStamp {
  private static final Logger log = LoggerFactory.getLogger(ClusterStamp.class);

  private final Path file;
  private final Supplier<Optional<String>> identity;
  private final BooleanSupplier formedFromBackup;
  private boolean checked;

  ClusterStamp(
      Path metadataDirectory,
      Supplier<Optional<String>> identity,
      BooleanSupplier formedFromBackup) {
    this.file = metadataDirectory.resolve("cluster");
    this.identity = identity;
    this.formedFromBackup = formedFromBackup;
  }

  /** Returns whether the cluster's identity has become known since the markers were read. */
  boolean isUnchecked() {
    return !checked && identity.get().isPresent();
  }

  /**
   * Deletes the markers if another cluster wrote them. Markers without a stamp come from a release
   * without identities. They stay valid, unless this cluster was formed from a backup.
   */
  void discardMarkersOfOtherCluster(Path journal, Path live) throws IOException {
    Optional<String> own = identity.get();
    if (own.isPresent() && (Files.exists(journal) || Files.exists(live))) {
      Optional<String> found = read();
      if (found.isPresent() ? !found.equals(own) : formedFromBackup.getAsBoolean()) {
        log.info("{} comes from another cluster. The files now count as unpublished.", live);
        Files.deleteIfExists(journal);
        Files.deleteIfExists(live);
      }
      write();
    }
    checked = own.isPresent();
  }

  /** Stores the cluster's identity, if it is known. Call this before a marker is written. */
  void write() throws IOException {
    Optional<String> own = identity.get();
    if (own.isPresent() && !own.equals(read())) {
      AtomicFile.replace(
          file,
          file.resolveSibling("cluster.new"),
          own.get().getBytes(StandardCharsets.ISO_8859_1),
          AtomicFile.FsyncMode.CONTENT_AND_DIRECTORY);
    }
  }

  private Optional<String> read() throws IOException {
    return Files.exists(file)
        ? Optional.of(Files.readString(file, StandardCharsets.ISO_8859_1))
        : Optional.empty();
  }
}
