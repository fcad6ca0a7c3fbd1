package io.ssyncd.files.tree;

import io.ssyncd.files.BlobStore;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.file.OwnFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores file contents (blobs) by hash in a directory. A blob of 64 KiB or more gets its own file,
 * named after its hash; smaller blobs are combined into a {@link BlobPack}. Blobs are durable only
 * after {@link #sync}. A power failure may damage files, so blobs written by an earlier process are
 * verified before their first use, and damaged blobs count as missing. Thread-safe.
 */
public final class DiskBlobStore implements BlobStore {
  private static final Logger log = LoggerFactory.getLogger(DiskBlobStore.class);

  private static final String TEMP_SUFFIX = ".new";
  private static final Pattern HASH = Pattern.compile("[0-9a-f]{64}");

  final FileProcessingThrottle throttle = new FileProcessingThrottle();
  private final Path directory;
  private final long minFreeBytes;
  private final Map<Hash, BlobLocation> locations = new HashMap<>();
  private final Set<Hash> unverified = new HashSet<>();
  private final Set<Path> indexedFiles = new HashSet<>();
  private boolean listed;
  private long tempFileCounter;

  /** Thrown when a blob's content does not match its expected hash. */
  static final class HashMismatchException extends IOException {
    private static final long serialVersionUID = 1;

    HashMismatchException(Hash expected) {
      super("the received file content does not match the expected hash " + expected);
    }
  }

  /**
   * The directory is created on first use.
   *
   * @param minFreeBytes the number of bytes that must stay free, because the Raft log is on the
   *     same disk
   */
  public DiskBlobStore(Path directory, long minFreeBytes) {
    this.directory = directory;

    this.minFreeBytes = minFreeBytes;
  }

  @Override
  public void throttleCpuAndDiskWhile(BooleanSupplier traffic) {
    throttle.setThrottlingCondition(traffic);
  }

  @Override
  public List<Hash> findMissing(Collection<Hash> hashes) {
    Map<Path, Boolean> existsByFile = new HashMap<>();
    List<Hash> missing = new ArrayList<>();
    for (Hash hash : hashes) {
      throttle.yieldCpuToSessionReplication();
      BlobLocation location = find(hash);
      if (location == null || !existsByFile.computeIfAbsent(location.file(), Files::exists)) {
        missing.add(hash);
      }
    }
    return missing;
  }

  @Override
  public long size(Hash hash) {
    BlobLocation location = find(hash);
    return location != null && Files.exists(location.file()) ? location.length() : -1;
  }

  private @Nullable BlobLocation find(Hash hash) {
    try {
      return findVerified(hash);
    } catch (IOException e) {
      log.warn("Cannot read the stored file content {} in {}: {}", hash, directory, e.toString());
      return null;
    }
  }

  @Override
  public synchronized void markUnverified(Collection<Hash> hashes) {
    hashes.stream().filter(locations::containsKey).forEach(unverified::add);
  }

  /**
   * Forces all blobs to be verified before their next use. Call this after finding a damaged blob,
   * because others are probably damaged too.
   */
  synchronized void markAllBlobsUnverified() {
    unverified.addAll(locations.keySet());
  }

  @Override
  public BlobBatch newBatch() {
    return new PackFileBatch();
  }

  /**
   * Collects small blobs into pack files. If a pack cannot be written, its blobs stay pending, so
   * that {@link #close} fails as well.
   */
  private final class PackFileBatch implements BlobBatch {
    private BlobPack pack = new BlobPack();

    @Override
    public void put(Hash expected, InputStream from) throws IOException {
      byte[] buffer = FileContentIo.threadLocalBuffer().array();
      byte[] first = Arrays.copyOf(buffer, from.readNBytes(buffer, 0, buffer.length));
      if (first.length == buffer.length) {
        InputStream all = new SequenceInputStream(new ByteArrayInputStream(first), from);
        writeBlobFileAtomically(expected.toString(), to -> write(to, expected, all));
        return;
      }
      if (!Hash.of(first).equals(expected)) {
        throw new HashMismatchException(expected);
      }
      if (pack.isFull()) {
        flush();
      }
      pack.add(expected, first);
      throttle.yieldCpuToSessionReplication();
    }

    @Override
    public void close() throws IOException {
      if (!pack.isEmpty()) {
        flush();
      }
    }

    private void flush() throws IOException {
      requireFreeSpace(pack.sizeBytes());
      writeBlobFileAtomically(pack.fileName(), pack::write);
      throttle.throttleAfterWrite(directory, pack.sizeBytes());
      pack = new BlobPack();
    }
  }

  private void write(FileChannel to, Hash expected, InputStream from) throws IOException {
    MessageDigest digest = Hash.newDigest();
    byte[] buffer = FileContentIo.threadLocalBuffer().array();
    long length = 0;
    for (int read = from.read(buffer); read >= 0; read = from.read(buffer)) {
      length += read;
      if (length > ManifestCodec.MAX_BYTES) {
        throw new IOException(
            "the received file content " + expected + " exceeds the size limit for file sets");
      }
      requireFreeSpace(read);
      digest.update(buffer, 0, read);
      FileContentIo.writeFully(to, ByteBuffer.wrap(buffer, 0, read));
      throttle.throttleAfterWrite(directory, read);
    }
    if (!Hash.finish(digest).equals(expected)) {
      throw new HashMismatchException(expected);
    }
  }

  private void requireFreeSpace(long bytes) throws IOException {
    if (!hasFreeSpace(bytes)) {
      throw new IOException(diskFullMessage());
    }
  }

  private boolean hasFreeSpace(long bytes) throws IOException {
    return ensureBlobDirectoryExists().toFile().getUsableSpace() - bytes >= minFreeBytes;
  }

  private Path ensureBlobDirectoryExists() throws IOException {
    OwnFiles.makeDirectory(directory);
    return directory;
  }

  private String diskFullMessage() {
    return "the disk of "
        + directory
        + " would have less than "
        + minFreeBytes
        + " bytes of free space";
  }

  /**
   * Throws if staging the version {@code versionToStage} in the directory {@code stagingLocation}
   * would leave too little free space on the blob store's disk. Does nothing if {@code
   * stagingLocation} is on another disk.
   */
  void checkSpaceForStaging(Path stagingLocation, Manifest versionToStage)
      throws IOException, FileSetRefusedException {
    long bytes = versionToStage.entries().stream().mapToLong(TreeEntry::size).sum();
    Object disk = Files.getAttribute(stagingLocation, "unix:dev");
    if (disk.equals(Files.getAttribute(ensureBlobDirectoryExists(), "unix:dev"))
        && !hasFreeSpace(bytes)) {
      throw new FileSetRefusedException(
          FileSetRefusedException.RefusalReason.BOUND, diskFullMessage());
    }
  }

  @Override
  public byte[] read(Hash hash, long offset, int maxBytes) throws IOException {
    throttle.yieldCpuToSessionReplication();
    BlobLocation location = find(hash);
    byte[] buffer = new byte[location == null ? 0 : (int) Math.min(maxBytes, location.length())];
    try (InputStream from = open(hash, offset)) {
      int length = from.readNBytes(buffer, 0, buffer.length);
      return length == buffer.length ? buffer : Arrays.copyOf(buffer, length);
    }
  }

  InputStream open(Hash hash) throws IOException {
    return open(hash, 0);
  }

  @Override
  public void retainOnly(Collection<Hash> referenced) throws IOException {
    IOException failure = null;
    for (Path each : beginGarbageCollection(referenced)) {
      try {
        removeUnreferencedBlobsFrom(each);
      } catch (IOException e) {
        // Continue with the other blob files. If the disk is full, compacting the other files frees
        // space, so that a later attempt to compact this file can succeed.
        failure = e;
      }
      throttle.yieldCpuToSessionReplication();
    }
    if (failure != null) {
      throw failure;
    }
  }

  /** Flushes all stored blobs to disk. */
  void sync() throws IOException {
    NativeFiles.syncFileSystem(ensureBlobDirectoryExists());
  }

  // ---- The index of the blob files, which this object's lock guards ----

  /** Writes the content of a new blob file. */
  @FunctionalInterface
  private interface BlobWriter {
    void writeTo(FileChannel file) throws IOException;
  }

  /**
   * Returns the location of a blob, or null if it is unknown or damaged. The file may have been
   * deleted since it was indexed.
   */
  private synchronized @Nullable BlobLocation findVerified(Hash hash) throws IOException {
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
  private synchronized InputStream open(Hash hash, long offset) throws IOException {
    BlobLocation location = findVerified(hash);
    if (location == null) {
      throw new NoSuchFileException(
          directory.toString(), null, "no stored file content has the hash " + hash);
    }
    return location.open(offset);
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
      return Map.of(Hash.parse(name), new BlobLocation(file, 0, Files.size(file)));
    }
    return name.endsWith(BlobPack.SUFFIX) ? BlobPack.readIndex(file) : Map.of();
  }

  /**
   * Writes a new file with mode 0600. The file appears under its name only if it was written
   * completely.
   */
  private void writeBlobFileAtomically(String name, BlobWriter writer) throws IOException {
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
  private synchronized List<Path> beginGarbageCollection(Collection<Hash> referenced)
      throws IOException {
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
  private synchronized void removeUnreferencedBlobsFrom(Path file) throws IOException {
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
      if (findVerified(hash) != null) {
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
    AtomicFile.syncDirectory(directory);
  }
}
