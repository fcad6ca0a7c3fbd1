package io.ssyncd.files.tree;

import io.ssyncd.files.Hash;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Combines small blobs into one immutable file, because creating a file costs more than writing 10
 * KB. The file is named after the hash of its index. The format is big-endian:
 *
 * <pre>
 * pack:  index | blob[n]
 * index: n u32 | (hash[32] | length u32)[n]
 * </pre>
 *
 * Not thread-safe.
 */
final class BlobPack {
  static final String SUFFIX = ".pack";

  /** The size at which a pack is full. Deleting one blob rewrites about this many bytes at most. */
  private static final int FULL_BYTES = 1024 * 1024;

  private static final int ROW_BYTES = Hash.LENGTH + Integer.BYTES;

  private final Map<Hash, byte[]> contents = new LinkedHashMap<>();
  private int bytes = Integer.BYTES;

  void add(Hash hash, byte[] content) {
    if (contents.putIfAbsent(hash, content) == null) {
      bytes += ROW_BYTES + content.length;
    }
  }

  boolean isEmpty() {
    return contents.isEmpty();
  }

  boolean isFull() {
    return bytes >= FULL_BYTES;
  }

  int sizeBytes() {
    return bytes;
  }

  String fileName() {
    return fileName(encodeIndex());
  }

  private static String fileName(byte[] encodedIndex) {
    return Hash.of(encodedIndex) + SUFFIX;
  }

  private byte[] encodeIndex() {
    ByteBuffer table = ByteBuffer.allocate(Integer.BYTES + contents.size() * ROW_BYTES);
    table.putInt(contents.size());
    contents.forEach((hash, content) -> table.put(hash.bytes().toArray()).putInt(content.length));
    return table.array();
  }

  void write(WritableByteChannel to) throws IOException {
    ByteBuffer buffer = FileContentIo.threadLocalBuffer().clear();
    FileContentIo.writeFully(to, ByteBuffer.wrap(encodeIndex()));
    for (byte[] each : contents.values()) {
      if (each.length > buffer.remaining()) {
        FileContentIo.writeFully(to, buffer.flip());
        buffer.clear();
      }
      buffer.put(each);
    }
    FileContentIo.writeFully(to, buffer.flip());
  }

  /**
   * Returns the location of each blob in a pack file, or an empty map if the pack's index is
   * damaged.
   */
  static Map<Hash, BlobLocation> readIndex(Path file) throws IOException {
    ByteBuffer table;
    try (InputStream from = Files.newInputStream(file)) {
      byte[] head = from.readNBytes(Integer.BYTES);
      int count = head.length < Integer.BYTES ? 0 : ByteBuffer.wrap(head).getInt();
      if (count <= 0 || count > FULL_BYTES / ROW_BYTES + 1) {
        return Map.of();
      }
      table = ByteBuffer.allocate(Integer.BYTES + count * ROW_BYTES);
      table.put(head).put(from.readNBytes(table.remaining())).position(Integer.BYTES);
    }
    if (!file.endsWith(fileName(table.array()))) {
      return Map.of();
    }
    Map<Hash, BlobLocation> locations = new LinkedHashMap<>();
    for (long offset = table.limit(); table.hasRemaining(); ) {
      Hash hash = Hash.read(table);
      BlobLocation location = new BlobLocation(file, offset, table.getInt());
      locations.put(hash, location);
      offset += location.length();
    }
    return locations;
  }
}
