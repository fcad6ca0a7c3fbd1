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
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Contents in a directory, each in a file of mode 0600 that is named by its hash. A file is synced
 * with all others of its tree, see {@link #sync}: one by one, ten thousand would take a minute. So
 * after a loss of power some may be damaged; each is read once before it is first relied on, and a
 * damaged one is not there.
 */
public final class DiskBlobs implements Blobs {
  private static final Logger log = LoggerFactory.getLogger(DiskBlobs.class);

  private static final String UNFINISHED = ".new";

  final Pace pace = new Pace();
  private final Path directory;
  private final long leastFree;
  private final ReentrantLock lock = new ReentrantLock();
  private final Set<Hash> whole = ConcurrentHashMap.newKeySet();
  private final AtomicLong number = new AtomicLong();
  private boolean begun;

  /** What came is not what was promised. */
  static final class OtherContentsException extends IOException {
    private static final long serialVersionUID = 1;

    OtherContentsException(String text) {
      super(text);
    }
  }

  /**
   * Those of a directory. It is made, and what another process had begun there is deleted, when
   * something is first kept: before, the directory may be that of another daemon.
   *
   * @param leastFree bytes that always stay free on its disk: the log's is the same
   */
  public DiskBlobs(Path directory, long leastFree) {
    this.directory = directory;
    this.leastFree = leastFree;
  }

  private void begin() throws IOException {
    lock.lock();
    try {
      if (begun) {
        return;
      }
      OwnFiles.makeDirectory(directory);
      try (DirectoryStream<Path> left = Files.newDirectoryStream(directory, "*" + UNFINISHED)) {
        for (Path each : left) {
          Files.delete(each);
        }
      }
      begun = true;
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void giveWayTo(BooleanSupplier traffic) {
    pace.giveWayTo(traffic);
  }

  @Override
  public boolean has(Hash hash) {
    return size(hash) >= 0;
  }

  /** One look at the directory costs a tenth of one at each file. */
  @Override
  public List<Hash> missing(Collection<Hash> some) {
    String[] names = some.isEmpty() ? null : directory.toFile().list();
    if (names == null) { // it is not made yet, or cannot be listed now
      return Blobs.super.missing(some);
    }
    Set<String> there = new HashSet<>(Arrays.asList(names));
    List<Hash> missing = new ArrayList<>();
    for (Hash hash : some) {
      pace.giveWay();
      if (!there.contains(hash.toString()) || !whole.contains(hash) && !has(hash)) {
        missing.add(hash);
      }
    }
    return missing;
  }

  @Override
  public long size(Hash hash) {
    try {
      return isWhole(hash) ? Files.size(file(hash)) : -1;
    } catch (NoSuchFileException e) {
      whole.remove(hash);
      return -1;
    } catch (IOException e) {
      log.warn("{} cannot be read: {}", file(hash), e.toString());
      return -1;
    }
  }

  private boolean isWhole(Hash hash) throws IOException {
    if (whole.contains(hash)) {
      return true;
    }
    lock.lock();
    try (FileChannel from = FileChannel.open(file(hash), StandardOpenOption.READ)) {
      MessageDigest digest = Hash.digest();
      ByteBuffer piece = Contents.piece();
      while (from.read(piece.clear()) > 0) {
        digest.update(piece.flip());
      }
      if (Contents.is(digest, hash)) {
        whole.add(hash);
        return true;
      }
      log.warn("{} is damaged, and fetched anew where it is needed", file(hash));
      Files.delete(file(hash));
      return false;
    } finally {
      lock.unlock();
    }
  }

  /** Has one read again before it is next relied on. */
  void doubt(Hash hash) {
    whole.remove(hash);
  }

  @Override
  public void put(Hash promised, InputStream from) throws IOException {
    begin();
    byte[] piece = Contents.piece().array();
    int length = from.readNBytes(piece, 0, piece.length);
    if (length < piece.length) {
      putSmall(promised, ByteBuffer.wrap(piece, 0, length));
    } else {
      putLarge(promised, new SequenceInputStream(new ByteArrayInputStream(piece.clone()), from));
    }
  }

  /** Under its name at once, which spares a rename: nobody looks at it meanwhile. */
  private void putSmall(Hash promised, ByteBuffer bytes) throws IOException {
    MessageDigest digest = Hash.digest();
    digest.update(bytes);
    check(digest, promised);
    requireRoom(bytes.limit());
    Path file = file(promised);
    lock.lock();
    try {
      if (whole.contains(promised) && Files.exists(file)) {
        return;
      }
      whole.remove(promised); // if it fails, what is left is found to be damaged
      try (FileChannel to = OwnFiles.create(file)) {
        Contents.write(to, bytes.rewind());
      }
      whole.add(promised);
    } finally {
      lock.unlock();
    }
    pace.wrote(directory, bytes.limit());
  }

  private void putLarge(Hash promised, InputStream from) throws IOException {
    Path next = directory.resolve(promised + "." + number.incrementAndGet() + UNFINISHED);
    try {
      write(next, promised, from);
      lock.lock();
      try {
        Files.move(next, file(promised), StandardCopyOption.ATOMIC_MOVE);
        whole.add(promised);
      } finally {
        lock.unlock();
      }
    } catch (IOException | RuntimeException e) {
      Files.deleteIfExists(next);
      throw e;
    }
  }

  private void write(Path next, Hash promised, InputStream from) throws IOException {
    MessageDigest digest = Hash.digest();
    byte[] piece = Contents.piece().array();
    long length = 0;
    try (FileChannel to = OwnFiles.create(next)) {
      for (int read = from.read(piece); read >= 0; read = from.read(piece)) {
        length += read;
        if (length > ManifestCodec.MAX_BYTES) {
          throw new IOException(promised + " is larger than anything of a file set");
        }
        requireRoom(read);
        digest.update(piece, 0, read);
        Contents.write(to, ByteBuffer.wrap(piece, 0, read));
        pace.wrote(directory, read);
      }
    }
    check(digest, promised);
  }

  private static void check(MessageDigest digest, Hash promised) throws OtherContentsException {
    if (!Contents.is(digest, promised)) {
      throw new OtherContentsException("what came is not " + promised);
    }
  }

  private void requireRoom(long bytes) throws IOException {
    if (!hasRoom(bytes)) {
      throw new IOException(tooFull());
    }
  }

  private boolean hasRoom(long bytes) {
    return directory.toFile().getUsableSpace() - bytes >= leastFree;
  }

  private String tooFull() {
    return "the disk of " + directory + " would have less than " + leastFree + " bytes left";
  }

  /** Looks whether a tree can be written once more, where that is on the same disk. */
  void checkRoom(Path tree, Manifest next) throws IOException, RefusedException {
    begin();
    long bytes = next.entries().stream().mapToLong(TreeEntry::size).sum();
    Object disk = Files.getAttribute(tree, "unix:dev");
    if (disk.equals(Files.getAttribute(directory, "unix:dev")) && !hasRoom(bytes)) {
      throw new RefusedException(RefusedException.Reason.BOUND, tooFull());
    }
  }

  @Override
  public byte[] read(Hash hash, long offset, int most) throws IOException {
    pace.giveWay();
    try (FileChannel from = open(hash)) {
      long rest = Math.max(0, from.size() - offset);
      ByteBuffer piece = ByteBuffer.allocate((int) Math.min(most, rest));
      while (piece.hasRemaining()) {
        if (from.read(piece, offset + piece.position()) < 0) {
          throw new IOException(file(hash) + " became shorter while it was read");
        }
      }
      return piece.array();
    }
  }

  /** Opens one that is whole. */
  FileChannel open(Hash hash) throws IOException {
    if (!isWhole(hash)) {
      throw new NoSuchFileException(file(hash).toString());
    }
    return FileChannel.open(file(hash), StandardOpenOption.READ);
  }

  @Override
  public void keep(Collection<Hash> named) throws IOException {
    begin();
    Set<String> names = named.stream().map(Hash::toString).collect(Collectors.toSet());
    try (DirectoryStream<Path> all = Files.newDirectoryStream(directory)) {
      for (Path each : all) {
        String name = each.getFileName().toString();
        if (!names.contains(name) && !name.endsWith(UNFINISHED)) {
          Files.deleteIfExists(each);
        }
      }
    }
    whole.retainAll(Set.copyOf(named));
  }

  /** Has all of them on disk for good. */
  void sync() throws IOException {
    begin();
    NativeFiles.sync(directory);
  }

  private Path file(Hash hash) {
    return directory.resolve(hash.toString());
  }
}
