package io.ssyncd.files.tree;

import io.ssyncd.files.Blobs;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.RefusedException;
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
public final class DiskBlobs implements Blobs {
  private static final Logger log = LoggerFactory.getLogger(DiskBlobs.class);

  final Pace pace = new Pace();
  private final Path directory;
  private final BlobFiles files;
  private final long leastFree;

  /** Thrown when a blob's content does not match its expected hash. */
  static final class OtherContentsException extends IOException {
    private static final long serialVersionUID = 1;

    OtherContentsException(Hash promised) {
      super("the received file content does not match the expected hash " + promised);
    }
  }

  /**
   * Creates a store. The directory is created on first use.
   *
   * @param leastFree the number of bytes that must stay free, because the Raft log is on the same
   *     disk
   */
  public DiskBlobs(Path directory, long leastFree) {
    this.directory = directory;
    this.files = new BlobFiles(directory);
    this.leastFree = leastFree;
  }

  @Override
  public void giveWayTo(BooleanSupplier traffic) {
    pace.giveWayTo(traffic);
  }

  @Override
  public List<Hash> missing(Collection<Hash> some) {
    Map<Path, Boolean> there = new HashMap<>();
    List<Hash> missing = new ArrayList<>();
    for (Hash hash : some) {
      pace.giveWay();
      Place place = find(hash);
      if (place == null || !there.computeIfAbsent(place.file(), Files::exists)) {
        missing.add(hash);
      }
    }
    return missing;
  }

  @Override
  public long size(Hash hash) {
    Place place = find(hash);
    return place != null && Files.exists(place.file()) ? place.length() : -1;
  }

  private @Nullable Place find(Hash hash) {
    try {
      return files.find(hash);
    } catch (IOException e) {
      log.warn("Cannot read the stored file content {} in {}: {}", hash, directory, e.toString());
      return null;
    }
  }

  @Override
  public void doubt(Collection<Hash> some) {
    files.doubt(some);
  }

  /**
   * Forces all blobs to be verified before their next use. Call this after finding a damaged blob,
   * because others are probably damaged too.
   */
  void doubtAll() {
    files.doubtAll();
  }

  @Override
  public Batch batch() {
    return new Packing();
  }

  /**
   * Collects small blobs into packs. A pack that cannot be written is retained, so that {@link
   * #close} fails as well.
   */
  private final class Packing implements Batch {
    private Pack pack = new Pack();

    @Override
    public void put(Hash promised, InputStream from) throws IOException {
      byte[] piece = Contents.piece().array();
      byte[] first = Arrays.copyOf(piece, from.readNBytes(piece, 0, piece.length));
      if (first.length == piece.length) {
        InputStream all = new SequenceInputStream(new ByteArrayInputStream(first), from);
        files.add(promised.toString(), to -> write(to, promised, all));
        return;
      }
      if (!Hash.of(first).equals(promised)) {
        throw new OtherContentsException(promised);
      }
      if (pack.isFull()) {
        flush();
      }
      pack.add(promised, first);
      pace.giveWay();
    }

    @Override
    public void close() throws IOException {
      if (!pack.isEmpty()) {
        flush();
      }
    }

    private void flush() throws IOException {
      requireRoom(pack.bytes());
      files.add(pack.name(), pack::write);
      pace.wrote(directory, pack.bytes());
      pack = new Pack();
    }
  }

  private void write(FileChannel to, Hash promised, InputStream from) throws IOException {
    MessageDigest digest = Hash.digest();
    byte[] piece = Contents.piece().array();
    long length = 0;
    for (int read = from.read(piece); read >= 0; read = from.read(piece)) {
      length += read;
      if (length > ManifestCodec.MAX_BYTES) {
        throw new IOException(
            "the received file content " + promised + " exceeds the size limit for file sets");
      }
      requireRoom(read);
      digest.update(piece, 0, read);
      Contents.write(to, ByteBuffer.wrap(piece, 0, read));
      pace.wrote(directory, read);
    }
    if (!Contents.is(digest, promised)) {
      throw new OtherContentsException(promised);
    }
  }

  private void requireRoom(long bytes) throws IOException {
    if (!hasRoom(bytes)) {
      throw new IOException(tooFull());
    }
  }

  private boolean hasRoom(long bytes) throws IOException {
    return made().toFile().getUsableSpace() - bytes >= leastFree;
  }

  private Path made() throws IOException {
    OwnFiles.makeDirectory(directory);
    return directory;
  }

  private String tooFull() {
    return "the disk of "
        + directory
        + " would have less than "
        + leastFree
        + " bytes of free space";
  }

  /**
   * Throws if the directory {@code tree} is on the blob store's disk, and staging {@code next}
   * would leave too little free space.
   */
  void checkRoom(Path tree, Manifest next) throws IOException, RefusedException {
    long bytes = next.entries().stream().mapToLong(TreeEntry::size).sum();
    Object disk = Files.getAttribute(tree, "unix:dev");
    if (disk.equals(Files.getAttribute(made(), "unix:dev")) && !hasRoom(bytes)) {
      throw new RefusedException(RefusedException.Reason.BOUND, tooFull());
    }
  }

  @Override
  public byte[] read(Hash hash, long offset, int most) throws IOException {
    pace.giveWay();
    Place place = find(hash);
    byte[] piece = new byte[place == null ? 0 : (int) Math.min(most, place.length())];
    try (InputStream from = files.open(hash, offset)) {
      int length = from.readNBytes(piece, 0, piece.length);
      return length == piece.length ? piece : Arrays.copyOf(piece, length);
    }
  }

  /** Opens a stored blob from its first byte. */
  InputStream open(Hash hash) throws IOException {
    return files.open(hash, 0);
  }

  @Override
  public void keep(Collection<Hash> named) throws IOException {
    IOException failure = null;
    for (Path each : files.retain(named)) {
      try {
        files.sweep(each);
      } catch (IOException e) {
        failure =
            e; // Continue, because on a full disk, compacting the other files frees the space that
               // this
        // file needs.
      }
      pace.giveWay();
    }
    if (failure != null) {
      throw failure;
    }
  }

  /** Flushes all stored blobs to disk. */
  void sync() throws IOException {
    NativeFiles.sync(made());
  }
}
