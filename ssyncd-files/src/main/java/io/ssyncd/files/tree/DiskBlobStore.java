package io.ssyncd.files.tree;

import io.ssyncd.files.BlobStore;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.log.OwnFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores file contents (blobs) by hash in a directory. A blob of 64 KiB or more gets its own file;
 * smaller blobs are combined into packs. Blobs are durable only after {@link #sync}.
 */
public final class DiskBlobStore implements BlobStore {
  private static final Logger log = LoggerFactory.getLogger(DiskBlobStore.class);

  final FileProcessingThrottle throttle = new FileProcessingThrottle();
  private final Path directory;
  private final BlobFileIndex files;
  private final long minFreeBytes;

  /** Thrown when a blob's content does not match its expected hash. */
  static final class HashMismatchException extends IOException {
    private static final long serialVersionUID = 1;

    HashMismatchException(Hash expected) {
      super("the received file content does not match the expected hash " + expected);
    }
  }

  /**
   * Creates a store. The directory is created on first use.
   *
   * @param minFreeBytes the number of bytes that must stay free, because the Raft log is on the
   *     same disk
   */
  public DiskBlobStore(Path directory, long minFreeBytes) {
    this.directory = directory;
    this.files = new BlobFileIndex(directory);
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
      return files.find(hash);
    } catch (IOException e) {
      log.warn("Cannot read the stored file content {} in {}: {}", hash, directory, e.toString());
      return null;
    }
  }

  @Override
  public void markUnverified(Collection<Hash> hashes) {
    files.markUnverified(hashes);
  }

  /**
   * Forces all blobs to be verified before their next use. Call this after finding a damaged blob,
   * because others are probably damaged too.
   */
  void markAllBlobsUnverified() {
    files.markAllUnverified();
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
        files.writeBlobFileAtomically(expected.toString(), to -> write(to, expected, all));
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
      files.writeBlobFileAtomically(pack.fileName(), pack::write);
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
    if (!FileContentIo.matchesHash(digest, expected)) {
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
    try (InputStream from = files.open(hash, offset)) {
      int length = from.readNBytes(buffer, 0, buffer.length);
      return length == buffer.length ? buffer : Arrays.copyOf(buffer, length);
    }
  }

  /** Opens a stored blob from its first byte. */
  InputStream open(Hash hash) throws IOException {
    return files.open(hash, 0);
  }

  @Override
  public void retainOnly(Collection<Hash> referenced) throws IOException {
    IOException failure = null;
    for (Path each : files.beginGarbageCollection(referenced)) {
      try {
        files.removeUnreferencedBlobsFrom(each);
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
}
