package io.ssyncd.files.tree;

import io.ssyncd.files.Hash;
import io.ssyncd.log.OwnFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maps content hashes to the files of a blob directory. Each file is either a {@link BlobPack} or a
 * single blob named after its hash. A power failure may damage files, so blobs written by an
 * earlier process are verified before their first use, and damaged blobs count as missing.
 * Thread-safe.
 */
final class BlobFileIndex {
  private static final Logger log = LoggerFactory.getLogger(BlobFileIndex.class);

  private static final String TEMP_SUFFIX = ".new";
  private static final Pattern HASH = Pattern.compile("[0-9a-f]{64}");

  private final Path directory;
  private final Map<Hash, BlobLocation> locations = new HashMap<>();
  private final Set<Hash> unverified = new HashSet<>();
  private final Set<Path> indexedFiles = new HashSet<>();
  private boolean listed;
  private long tempFileCounter;

  /** Writes the content of a new blob file. */
  @FunctionalInterface
  interface BlobWriter {
    void writeTo(FileChannel file) throws IOException;
  }

  BlobFileIndex(Path directory) {
    this.directory = directory;
  }

  /**
   * Returns the location of a blob, or null if it is unknown or damaged. The file may have been
   * deleted since it was indexed.
   */
  synchronized @Nullable BlobLocation find(Hash hash) throws IOException {
    loadIndexOnce();
    BlobLocation location = locations.get(hash);
    if (location != null && unverified.contains(hash) && !location.storedContentMatchesHash(hash)) {
      log.warn(
          "The stored file content {} in {} is damaged. It will be fetched again when it is"
              + " needed.",
          hash,
          location.file());
      locations.remove(hash);
      location = null;
    }
    unverified.remove(hash);
    return location;
  }

  /** Opens a blob at a byte offset. The stream stays valid if compaction moves the blob. */
  synchronized InputStream open(Hash hash, long offset) throws IOException {
    BlobLocation location = find(hash);
    if (location == null) {
      throw new NoSuchFileException(
          directory.toString(), null, "no stored file content has the hash " + hash);
    }
    return location.open(offset);
  }

  /** Forces the hashes of the given blobs to be verified before their next use. */
  synchronized void markUnverified(Collection<Hash> hashes) {
    hashes.stream().filter(locations::containsKey).forEach(unverified::add);
  }

  synchronized void markAllUnverified() {
    unverified.addAll(locations.keySet());
  }

  private void loadIndexOnce() throws IOException {
    if (!listed) {
      listFiles().forEach(this::indexFile);
      listed = true;
    }
  }

  /** Adds a file's blobs to the index. An unreadable file is logged and skipped. */
  private void indexFile(Path file) {
    try {
      for (Map.Entry<Hash, BlobLocation> each : readLocations(file).entrySet()) {
        // If the index already has an intact copy of this blob, keep that location, because the
        // copy in the file being indexed may be damaged.
        BlobLocation other = locations.get(each.getKey());
        if (other == null || !other.storedContentMatchesHash(each.getKey())) {
          locations.put(each.getKey(), each.getValue());
          unverified.add(each.getKey());
        }
      }
      indexedFiles.add(file);
    } catch (IOException e) {
      log.warn("Cannot read the stored file contents in {}: {}", file, e.toString());
    }
  }

  private List<Path> listFiles() throws IOException {
    List<Path> files = new ArrayList<>();
    try (DirectoryStream<Path> all = Files.newDirectoryStream(directory)) {
      all.forEach(files::add);
    } catch (NoSuchFileException e) {
      return List.of();
    }
    files.removeIf(file -> file.toString().endsWith(TEMP_SUFFIX));
    return files;
  }

  private static Map<Hash, BlobLocation> readLocations(Path file) throws IOException {
    String name = file.getFileName().toString();
    if (HASH.matcher(name).matches()) {
      Hash hash = Hash.read(ByteBuffer.wrap(HexFormat.of().parseHex(name)));
      return Map.of(hash, new BlobLocation(file, 0, Files.size(file)));
    }
    return name.endsWith(BlobPack.SUFFIX) ? BlobPack.readIndex(file) : Map.of();
  }

  /**
   * Writes a new file with mode 0600. The file appears under its name only if it was written
   * completely.
   */
  void writeBlobFileAtomically(String name, BlobWriter writer) throws IOException {
    Path next = nextTempFile();
    try {
      try (FileChannel to = OwnFiles.create(next)) {
        writer.writeTo(to);
      }
      commitTempFile(next, directory.resolve(name));
    } catch (IOException | RuntimeException e) {
      Files.deleteIfExists(next);
      throw e;
    }
  }

  private synchronized Path nextTempFile() throws IOException {
    OwnFiles.makeDirectory(directory);
    deleteStaleTempFiles();
    return directory.resolve(++tempFileCounter + TEMP_SUFFIX);
  }

  /**
   * Deletes the temporary files that an earlier daemon process left behind. This happens just
   * before this process first writes to the blob directory. It must not happen at startup, because
   * another daemon may then still be using the directory.
   */
  private void deleteStaleTempFiles() throws IOException {
    if (tempFileCounter == 0 && Files.isDirectory(directory)) {
      try (DirectoryStream<Path> left = Files.newDirectoryStream(directory, "*" + TEMP_SUFFIX)) {
        for (Path each : left) {
          Files.delete(each);
        }
      }
    }
  }

  private synchronized void commitTempFile(Path tempFile, Path targetFile) throws IOException {
    loadIndexOnce();
    Files.move(tempFile, targetFile, StandardCopyOption.ATOMIC_MOVE);
    Map<Hash, BlobLocation> locationsInFile = readLocations(targetFile);
    indexedFiles.add(targetFile);
    locations.putAll(locationsInFile);
    unverified.removeAll(locationsInFile.keySet());
  }

  /**
   * Removes all unreferenced blobs from the index, and returns the blob files to pass to {@link
   * #removeUnreferencedBlobsFrom}.
   *
   * <p>A blob file that this call finds for the first time is indexed, but is not collected until
   * the next call. The file may be newer than {@code referenced}, so its blobs may be in use
   * without being listed there.
   */
  synchronized List<Path> beginGarbageCollection(Collection<Hash> referenced) throws IOException {
    deleteStaleTempFiles();
    loadIndexOnce();
    locations.keySet().retainAll(new HashSet<>(referenced));
    unverified.retainAll(locations.keySet());
    List<Path> existingFiles = listFiles();
    indexedFiles.retainAll(new HashSet<>(existingFiles));
    List<Path> toSweep = List.copyOf(indexedFiles);
    existingFiles.stream().filter(file -> !indexedFiles.contains(file)).forEach(this::indexFile);
    return toSweep;
  }

  /**
   * Rewrites or deletes a file so that no unreferenced blob stays on disk, because a blob may be a
   * private key.
   */
  synchronized void removeUnreferencedBlobsFrom(Path file) throws IOException {
    Map<Hash, BlobLocation> all = readLocations(file);
    List<Hash> used =
        all.keySet().stream()
            .filter(hash -> Objects.equals(all.get(hash), locations.get(hash)))
            .toList();
    if (!used.isEmpty() && used.size() == all.size()) {
      return;
    }
    BlobPack rest = new BlobPack();
    for (Hash hash : used) {
      if (find(hash) != null) {
        try (InputStream from = open(hash, 0)) {
          rest.add(hash, from.readAllBytes());
        }
      }
    }
    if (!rest.isEmpty()) {
      writePackFileAndFsync(rest);
    }
    Files.deleteIfExists(file);
    indexedFiles.remove(file);
  }

  private void writePackFileAndFsync(BlobPack pack) throws IOException {
    writeBlobFileAtomically(
        pack.fileName(),
        to -> {
          pack.write(to);
          to.force(true);
        });
    try (FileChannel names = FileChannel.open(directory)) {
      names.force(true);
    }
  }
}
