package io.ssyncd.log.atomix.disk;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.io.Checksums;
import io.ssyncd.log.space.DiskReserve;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores a small value that is replaced atomically and survives a power failure at any moment. Not
 * thread-safe.
 *
 * <p>The file has two slots in separate disk blocks. They are written alternately, so a write never
 * touches the current value. The file size never changes, so a sync writes no metadata.
 *
 * <p>A slot contains:
 *
 * <ul>
 *   <li>a magic number (4 bytes)
 *   <li>a sequence number (8 bytes)
 *   <li>the length of the value (2 bytes), then the value
 *   <li>the CRC-32C of the preceding bytes (4 bytes)
 * </ul>
 */
public final class AtomicValueFile implements AutoCloseable {
  public static final int MAX_BYTES = 256;

  /** The size of one slot, and therefore the offset of the second slot. */
  static final int SLOT_BYTES = 4096;

  private static final int MAGIC = 0x73736c31;
  private static final int HEADER_BYTES = Integer.BYTES + Long.BYTES + Short.BYTES;
  private static final int MAX_ENCODED_BYTES = HEADER_BYTES + MAX_BYTES + Integer.BYTES;
  private static final Logger log = LoggerFactory.getLogger(AtomicValueFile.class);

  private final Path file;
  private final FileChannel channel;
  private final DiskReserve reserve;
  private final ByteBuffer encoded = ByteBuffer.allocateDirect(MAX_ENCODED_BYTES);
  private long sequence;
  private byte[] record;

  private record Slot(long sequence, byte[] record) {}

  private AtomicValueFile(Path file, FileChannel channel, Slot newest) {
    this.file = file;
    this.channel = channel;
    this.reserve = new DiskReserve(directoryOf(file));
    this.sequence = newest.sequence;
    this.record = newest.record;
  }

  /**
   * Opens the file, and creates it if it is missing.
   *
   * @param initialValue the initial value of a newly created file
   * @throws LogRefusedException if the file cannot be opened or both slots are corrupt
   */
  public static AtomicValueFile open(Path file, byte[] initialValue) throws LogRefusedException {
    try {
      if (Files.notExists(file)) {
        create(file, initialValue);
      }
      FileChannel channel =
          FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE);
      Slot newest = readNewestSlot(file, channel);
      if (newest == null) {
        channel.close();
        throw new LogRefusedException(
            file
                + " is damaged: both copies of its contents are unreadable. This member cannot"
                + " start without the record of its votes and acknowledgements. "
                + CorruptLogRecoveryAdvice.formatRecoverySteps(directoryOf(file)));
      }
      return new AtomicValueFile(file, channel, newest);
    } catch (IOException e) {
      throw new LogRefusedException("Cannot open " + file + ": " + e, e);
    }
  }

  /**
   * Creates the file under a temporary name and renames it, so that the final file always has a
   * valid slot. Each slot gets its own write, or the kernel would cache both as one folio.
   */
  private static void create(Path file, byte[] initialValue) throws IOException {
    Path next = file.resolveSibling(file.getFileName() + ".next");
    AtomicFile.replace(
        file,
        next,
        to -> {
          to.write(ByteBuffer.allocate(SLOT_BYTES).put(encode(1, initialValue)).array());
          to.write(new byte[SLOT_BYTES]);
        },
        AtomicFile.FsyncMode.CONTENT_AND_DIRECTORY,
        () -> {});
  }

  private static Path directoryOf(Path file) {
    Path parent = file.toAbsolutePath().getParent();
    return parent == null ? file : parent;
  }

  private static @Nullable Slot readNewestSlot(Path file, FileChannel channel) throws IOException {
    // In this order, read-ahead cannot cache both slots as one folio.
    Slot second = readSlot(channel, SLOT_BYTES);
    Slot first = readSlot(channel, 0);
    if (first == null || second == null) {
      Slot validSlot = first == null ? second : first;
      // One slot is invalid. That is normal in a new file (sequence number 1), whose second slot
      // has never been written. Otherwise, warn about it.
      if (validSlot != null && validSlot.sequence != 1) {
        log.warn(
            "The file {} holds two copies of this member's Raft vote or last acknowledged log"
                + " entry. One copy is unreadable, so the member uses the other.",
            file);
      }
      return validSlot;
    }
    return first.sequence > second.sequence ? first : second;
  }

  private static @Nullable Slot readSlot(FileChannel channel, int offset) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(MAX_ENCODED_BYTES);
    while (bytes.hasRemaining() && channel.read(bytes, offset + bytes.position()) > 0) {
      // Intentionally empty: the loop condition does the reading, until the buffer is full or the
      // file ends.
    }
    bytes.flip();
    if (bytes.remaining() < HEADER_BYTES + Integer.BYTES || bytes.getInt() != MAGIC) {
      return null;
    }
    long sequence = bytes.getLong();
    int length = bytes.getShort();
    if (length < 0 || length > bytes.remaining() - Integer.BYTES) {
      return null;
    }
    byte[] record = new byte[length];
    bytes.get(record);
    int checksum = Checksums.crc32c(bytes.array(), bytes.position());
    return bytes.getInt() == checksum ? new Slot(sequence, record) : null;
  }

  private static ByteBuffer encode(long sequence, byte[] record) {
    if (record.length > MAX_BYTES) {
      throw new IllegalArgumentException(
          "a record of "
              + record.length
              + " bytes is too large for the file that stores Raft votes or acknowledgements");
    }
    ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES + record.length + Integer.BYTES);
    bytes.putInt(MAGIC).putLong(sequence).putShort((short) record.length).put(record);
    return bytes.putInt(Checksums.crc32c(bytes.array(), bytes.position())).flip();
  }

  /** Returns the current value. The caller must not modify the array. */
  byte[] currentValue() {
    return record;
  }

  Path file() {
    return file;
  }

  /**
   * Replaces the stored value by writing to the slot that does not hold the current value.
   *
   * @param sync whether to wait for the disk. Otherwise a power failure can lose the value.
   * @throws IOException if the write fails, in which case the file may hold either the old or the
   *     new value
   */
  void write(byte[] newValue, boolean sync) throws IOException {
    long number = sequence + 1;
    encoded.clear().put(encode(number, newValue)).flip();
    reserve.writeFully(channel, encoded, number % 2 == 0 ? SLOT_BYTES : 0);
    if (sync) {
      channel.force(false);
    }
    sequence = number;
    record = newValue.clone();
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
