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
 * Maps content hashes to the files of a blob directory. Each file is either a {@link Pack} or a
 * single blob named after its hash. A power failure may damage files, so blobs written by an
 * earlier process are verified before their first use, and damaged blobs count as missing.
 * Thread-safe.
 */
final class BlobFiles {
  private static final Logger log = LoggerFactory.getLogger(BlobFiles.class);

  private static final String UNFINISHED = ".new";
  private static final Pattern HASH = Pattern.compile("[0-9a-f]{64}");

  private final Path directory;
  private final Map<Hash, Place> places = new HashMap<>();
  private final Set<Hash> unread = new HashSet<>();
  private final Set<Path> known = new HashSet<>();
  private boolean listed;
  private long begun;

  /** Writes the content of a new blob file. */
  @FunctionalInterface
  interface Writing {
    void to(FileChannel file) throws IOException;
  }

  BlobFiles(Path directory) {
    this.directory = directory;
  }

  /**
   * Returns the location of a blob, or null if it is unknown or damaged. The file may have been
   * deleted since it was indexed.
   */
  synchronized @Nullable Place find(Hash hash) throws IOException {
    list();
    Place place = places.get(hash);
    if (place != null && unread.contains(hash) && !place.holds(hash)) {
      log.warn(
          "The stored file content {} in {} is damaged. It will be fetched again when it is"
              + " needed.",
          hash,
          place.file());
      places.remove(hash);
      place = null;
    }
    unread.remove(hash);
    return place;
  }

  /** Opens a blob at a byte offset. The stream stays valid if compaction moves the blob. */
  synchronized InputStream open(Hash hash, long offset) throws IOException {
    Place place = find(hash);
    if (place == null) {
      throw new NoSuchFileException(
          directory.toString(), null, "no stored file content has the hash " + hash);
    }
    return place.open(offset);
  }

  /** Forces the hashes of the given blobs to be verified before their next use. */
  synchronized void doubt(Collection<Hash> some) {
    some.stream().filter(places::containsKey).forEach(unread::add);
  }

  synchronized void doubtAll() {
    unread.addAll(places.keySet());
  }

  private void list() throws IOException {
    if (!listed) {
      files().forEach(this::learn);
      listed = true;
    }
  }

  /** Adds a file's blobs to the index. An unreadable file is logged and skipped. */
  private void learn(Path file) {
    try {
      for (Map.Entry<Hash, Place> each : read(file).entrySet()) {
        Place other =
            places.get(
                each
                    .getKey()); // Keep the known location if it is intact, because this file may
                                // hold a damaged duplicate.
        if (other == null || !other.holds(each.getKey())) {
          places.put(each.getKey(), each.getValue());
          unread.add(each.getKey());
        }
      }
      known.add(file);
    } catch (IOException e) {
      log.warn("Cannot read the stored file contents in {}: {}", file, e.toString());
    }
  }

  private List<Path> files() throws IOException {
    List<Path> files = new ArrayList<>();
    try (DirectoryStream<Path> all = Files.newDirectoryStream(directory)) {
      all.forEach(files::add);
    } catch (NoSuchFileException e) {
      return List.of();
    }
    files.removeIf(file -> file.toString().endsWith(UNFINISHED));
    return files;
  }

  private static Map<Hash, Place> read(Path file) throws IOException {
    String name = file.getFileName().toString();
    if (HASH.matcher(name).matches()) {
      Hash hash = Hash.read(ByteBuffer.wrap(HexFormat.of().parseHex(name)));
      return Map.of(hash, new Place(file, 0, Files.size(file)));
    }
    return name.endsWith(Pack.SUFFIX) ? Pack.read(file) : Map.of();
  }

  /**
   * Writes a new file with mode 0600. The file appears under its name only if it was written
   * completely.
   */
  void add(String name, Writing writing) throws IOException {
    Path next = begin();
    try {
      try (FileChannel to = OwnFiles.create(next)) {
        writing.to(to);
      }
      end(next, directory.resolve(name));
    } catch (IOException | RuntimeException e) {
      Files.deleteIfExists(next);
      throw e;
    }
  }

  private synchronized Path begin() throws IOException {
    OwnFiles.makeDirectory(directory);
    dropUnfinished();
    return directory.resolve(++begun + UNFINISHED);
  }

  /**
   * Deletes the temporary files of an earlier process. This waits until the first change, because
   * the directory may until then belong to another running daemon.
   */
  private void dropUnfinished() throws IOException {
    if (begun == 0 && Files.isDirectory(directory)) {
      try (DirectoryStream<Path> left = Files.newDirectoryStream(directory, "*" + UNFINISHED)) {
        for (Path each : left) {
          Files.delete(each);
        }
      }
    }
  }

  private synchronized void end(Path written, Path file) throws IOException {
    list();
    Files.move(written, file, StandardCopyOption.ATOMIC_MOVE);
    Map<Hash, Place> its = read(file);
    known.add(file);
    places.putAll(its);
    unread.removeAll(its.keySet());
  }

  /**
   * Removes all blobs except the given ones from the index, and returns the files to pass to {@link
   * #sweep}. Newly discovered files are indexed but left until the next call, because the caller
   * could not know their manifests.
   */
  synchronized List<Path> retain(Collection<Hash> named) throws IOException {
    dropUnfinished();
    list();
    places.keySet().retainAll(new HashSet<>(named));
    unread.retainAll(places.keySet());
    List<Path> there = files();
    known.retainAll(new HashSet<>(there));
    List<Path> toSweep = List.copyOf(known);
    there.stream().filter(file -> !known.contains(file)).forEach(this::learn);
    return toSweep;
  }

  /**
   * Rewrites or deletes a file so that no unreferenced blob stays on disk, because a blob may be a
   * private key.
   */
  synchronized void sweep(Path file) throws IOException {
    Map<Hash, Place> all = read(file);
    List<Hash> used =
        all.keySet().stream()
            .filter(hash -> Objects.equals(all.get(hash), places.get(hash)))
            .toList();
    if (!used.isEmpty() && used.size() == all.size()) {
      return;
    }
    Pack rest = new Pack();
    for (Hash hash : used) {
      if (find(hash) != null) {
        try (InputStream from = open(hash, 0)) {
          rest.add(hash, from.readAllBytes());
        }
      }
    }
    if (!rest.isEmpty()) {
      addForGood(rest);
    }
    Files.deleteIfExists(file);
    known.remove(file);
  }

  private void addForGood(Pack pack) throws IOException {
    add(
        pack.name(),
        to -> {
          pack.write(to);
          to.force(true);
        });
    try (FileChannel names = FileChannel.open(directory)) {
      names.force(true);
    }
  }
}
