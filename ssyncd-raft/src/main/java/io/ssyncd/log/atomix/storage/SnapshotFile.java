package io.ssyncd.log.atomix.storage;

import io.ssyncd.log.atomix.disk.SegmentFile;
import io.ssyncd.log.atomix.statemachine.SnapshotFrame;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.zip.CRC32C;

/**
 * An open snapshot file. It stays readable when a newer snapshot replaces it. Not thread-safe.
 *
 * <p>The format is that of Atomix 3.1.12 (see its SnapshotDescriptor and RaftServiceManager), with
 * sizes in bytes:
 *
 * <ul>
 *   <li>A header of 64 bytes: index (8), time (8), version (4), complete flag (1) and padding. Its
 *       last 8 bytes hold a {@link SegmentFile#markedChecksum}, the CRC-32C of the body. A file
 *       from before 1.3.0 has zeros there.
 *   <li>The length of the content (4), which is 0 if no client session was ever opened.
 *   <li>The content, which a leader sends: the length of the body (4), and the body. The body is
 *       {@link AtomixServiceSnapshot Atomix's part}, followed by a {@link SnapshotFrame}.
 * </ul>
 *
 * <p>The index must match the file name, and the lengths must match the body. The time has no
 * effect.
 */
public final class SnapshotFile implements Closeable {
  static final int CONTENT_OFFSET = 68;
  static final int BODY_OFFSET = CONTENT_OFFSET + Integer.BYTES;
  private static final int CHECKSUM_OFFSET = 56;
  private static final int VERSION = 1;

  private final FileChannel channel;
  private final long index;
  private final ByteBuffer header = ByteBuffer.allocate(BODY_OFFSET);

  /** Reads a snapshot's state to its end. */
  @FunctionalInterface
  public interface BodyReader {
    void read(byte[] atomixPart, DataInputStream state) throws IOException;
  }

  /**
   * @param index the last log index that the snapshot must cover
   */
  SnapshotFile(Path file, long index) throws IOException {
    this.channel = FileChannel.open(file);
    this.index = index;
  }

  static ByteBuffer header(long index, long timestamp, int bodyBytes, int checksum) {
    return ByteBuffer.allocate(BODY_OFFSET)
        .putLong(index)
        .putLong(timestamp)
        .putInt(VERSION)
        .put((byte) 1)
        .position(CHECKSUM_OFFSET)
        .putLong(SegmentFile.markedChecksum(checksum))
        .putInt(bodyBytes == 0 ? 0 : bodyBytes + Integer.BYTES)
        .putInt(bodyBytes)
        .flip();
  }

  public long index() {
    return index;
  }

  /** Call {@link #verify} first. */
  public long timestamp() {
    return header.getLong(Long.BYTES);
  }

  /** Call {@link #verify} first. */
  public int contentBytes() {
    return header.getInt(CONTENT_OFFSET - Integer.BYTES);
  }

  /**
   * Reads the whole file, and returns the checksum of its body.
   *
   * @throws IOException if the file is damaged or unreadable
   */
  public int verify() throws IOException {
    return read(
        (atomixPart, state) -> {
          long unused = SnapshotFrame.readHeader(state);
          new SnapshotFrame.ChunkReader(state).skipAndVerifyRemainingBytes();
        });
  }

  /** Like {@link #verify}, but the reader sees the body before its checksum is compared. */
  public int read(BodyReader reader) throws IOException {
    readFully(header.clear(), 0);
    if (header.getLong(0) != index
        || header.getInt(16) != VERSION
        || header.get(20) != 1
        || contentBytes() < 0
        || header.getInt(CONTENT_OFFSET) != Math.max(0, contentBytes() - Integer.BYTES)) {
      throw new IOException("the header has a wrong index, version, length or completion marker");
    }
    ContentStream content = new ContentStream();
    if (contentBytes() > 0) {
      DataInputStream in = new DataInputStream(content);
      in.skipNBytes(Integer.BYTES);
      AtomixServiceSnapshot.skip(in);
      ByteBuffer atomixPart = ByteBuffer.allocate(content.position - Integer.BYTES);
      readFully(atomixPart, BODY_OFFSET);
      reader.read(atomixPart.array(), in);
    }
    if (content.position != contentBytes()) {
      throw new IOException(
          "the state ends at byte " + content.position + " instead of " + contentBytes());
    }
    content.compareChecksum();
    return (int) content.checksum.getValue();
  }

  /** Returns the content of a verified file. The last read fails if the file was damaged since. */
  public InputStream content() {
    return new ContentStream();
  }

  /** Converts a verified file from before 1.3.0. Only the checksum changes, in one write. */
  void addMissingChecksum(Path file, int checksum) throws IOException {
    if (header.getLong(CHECKSUM_OFFSET) == 0) {
      try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
        out.write(header.putLong(CHECKSUM_OFFSET, SegmentFile.markedChecksum(checksum)).array());
      }
    }
  }

  private void readFully(ByteBuffer to, long offset) throws IOException {
    while (to.hasRemaining()) {
      if (channel.read(to, offset + to.position()) < 0) {
        throw new IOException("the file is truncated after " + channel.size() + " bytes");
      }
    }
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }

  private final class ContentStream extends InputStream {
    final CRC32C checksum = new CRC32C();
    int position;

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
      int count =
          Math.min(length, (position < Integer.BYTES ? Integer.BYTES : contentBytes()) - position);
      if (position >= contentBytes()) {
        return length == 0 ? 0 : -1;
      } else if (position < Integer.BYTES) {
        header.get(CONTENT_OFFSET + position, bytes, offset, count);
      } else {
        readFully(ByteBuffer.wrap(bytes, offset, count).slice(), (long) CONTENT_OFFSET + position);
        checksum.update(bytes, offset, count);
      }
      position += count;
      if (position == contentBytes()) {
        compareChecksum();
      }
      return count;
    }

    void compareChecksum() throws IOException {
      long stored = header.getLong(CHECKSUM_OFFSET);
      if (stored != 0 && stored != SegmentFile.markedChecksum((int) checksum.getValue())) {
        throw new IOException("the snapshot has a wrong checksum");
      }
    }
  }
}
