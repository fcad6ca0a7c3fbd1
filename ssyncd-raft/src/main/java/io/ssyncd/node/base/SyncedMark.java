package io.ssyncd.node.base;

import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.io.Checksums;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalLong;

/**
 * The log index up to which a proxy was in sync. The file's content is {@code version u8 | identity
 * | index i64 | hasDigest u8 | digest i64 | length u16 | note}, padded with zeros to 508 bytes, and
 * a CRC-32C. It is overwritten with one system call, so a killed process cannot tear it, and a full
 * disk needs no new block.
 *
 * @param identity the cluster's identity, or empty if it has none
 * @param digest the digest of the proxy's record kind at that index, if it is known
 */
record SyncedMark(String identity, long index, OptionalLong digest, Bytes note) {
  private static final int VERSION = 1;
  private static final int FILE_BYTES = 512;
  private static final int CHECKED_BYTES = FILE_BYTES - Integer.BYTES;

  static SyncedMark read(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return read(in);
    }
  }

  static SyncedMark read(InputStream in) throws IOException {
    byte[] bytes = in.readNBytes(FILE_BYTES);
    if (bytes.length < FILE_BYTES
        || ByteBuffer.wrap(bytes).getInt(CHECKED_BYTES) != Checksums.crc32c(bytes, CHECKED_BYTES)) {
      throw new IOException("its checksum is wrong");
    }
    try {
      FieldReader from = new FieldReader("the file", bytes).requireVersion(VERSION);
      String identity = from.readUtf8();
      long index = from.readI64();
      boolean hasDigest = from.readBoolean();
      long digest = from.readI64();
      return new SyncedMark(
          identity,
          index,
          hasDigest ? OptionalLong.of(digest) : OptionalLong.empty(),
          Bytes.of(from.readBytes(from.readU16())));
    } catch (IllegalArgumentException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  byte[] encode() {
    FieldWriter fields = new FieldWriter().writeU8(VERSION).writeUtf8(identity).writeI64(index);
    fields.writeBoolean(digest.isPresent()).writeI64(digest.orElse(0));
    fields.writeU16(note.length()).writeBytes(note.toArray());
    ByteBuffer bytes = ByteBuffer.allocate(FILE_BYTES).put(fields.toByteArray());
    bytes.putInt(CHECKED_BYTES, Checksums.crc32c(bytes.array(), CHECKED_BYTES));
    return bytes.array();
  }

  void write(Path file) throws IOException {
    if (!Files.exists(file)) {
      OwnFiles.create(file).close();
    }
    // Unlike a FileChannel, this completes the write when the shutdown interrupts the thread.
    try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
      out.write(encode());
    }
  }
}
