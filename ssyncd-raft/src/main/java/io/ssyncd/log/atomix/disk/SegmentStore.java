package io.ssyncd.log.atomix.disk;

import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.space.DiskReserve;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Stores the Raft log's entries in {@link SegmentFile segment files}, and verifies each entry that
 * it reads. The caller syncs the files. Confined to the Raft thread, unless a method says
 * otherwise.
 *
 * <p>Segments are not memory-mapped, so a truncated file causes an I/O error instead of a crash.
 *
 * <p>All bytes after the last entry are zero, because a discarded entry would otherwise be read as
 * valid if a new one ended exactly where it begins. Zeros are also written ahead of the last entry,
 * so that a sync need not allocate blocks.
 */
public final class SegmentStore implements Closeable {
  private static final int ZEROS_AHEAD_BYTES = 1024 * 1024;

  /** Zeros are written page by page; the package's description gives the reason. */
  private static final int PAGE_BYTES = 4 * 1024;

  private static final int SCAN_BYTES = 64 * 1024;

  /** An entry of up to this size needs only one read. */
  private static final int FIRST_READ_BYTES = 1024;

  private final Path directory;
  private final String prefix;
  private final int segmentBytes;
  private final int maxEntryBytes;
  private final DiskReserve reserve;
  private final ByteBuffer buffer;
  private final ByteBuffer zeros = ByteBuffer.allocateDirect(SCAN_BYTES);

  /** The segments by their first index. They have no gaps, and only the newest can be empty. */
  private final NavigableMap<Long, Segment> segments = new TreeMap<>();

  private volatile long firstIndex;
  private volatile long lastIndex;
  private int endOffset;
  private int zeroedTo;
  private long truncations;
  private long measuredSegment;
  private long measuredBytes;

  /** The last entry that was given up because of damage, or 0. */
  private long damagedIndex;

  /** The segment with this entry gets no further ones. */
  private long sealedIndex;

  /**
   * Whether the next segment's file may exist although its creation failed. A sync takes that file
   * for the end of the log, so no entry may go into the current segment any more.
   */
  private boolean creationPending;

  private record Segment(
      Path path,
      long number,
      long firstIndex,
      int capacity,
      FileChannel channel,
      List<Integer> offsets) {}

  /** Remembers where a read ended, so that reading the next entry needs no search. */
  public static final class Cursor {
    private long truncations;
    private long nextIndex;
    private int nextOffset;
  }

  /**
   * The entries of one segment, for a check on another thread.
   *
   * @param appendOffset where the next entry goes, or 0 unless this is the newest segment
   */
  public record SegmentRange(
      Path path, long number, long firstIndex, long lastIndex, int appendOffset) {}

  /**
   * Opens a log that {@link RaftLogVerifier} has accepted. Before the first append or sync, call
   * {@link #rewriteAfter}, {@link #eraseStaleBytes} and {@link #evictUnusedPages}, in this order.
   *
   * @param prefix the prefix of the file names, which have the form {@code prefix-NUMBER.log}
   */
  public SegmentStore(Path directory, String prefix, int segmentBytes, int maxEntryBytes)
      throws IOException {
    this.directory = directory;
    this.prefix = prefix;
    this.segmentBytes = segmentBytes;
    this.maxEntryBytes = maxEntryBytes;
    this.reserve = new DiskReserve(directory);
    this.buffer = ByteBuffer.allocateDirect(SegmentFile.ENTRY_HEADER_BYTES + maxEntryBytes);
    try {
      for (Map.Entry<Long, Path> file : SegmentFiles.list(directory, prefix).entrySet()) {
        openSegment(file.getKey(), file.getValue());
      }
      if (segments.isEmpty()) {
        createSegment(1);
      }
    } catch (IOException e) {
      close();
      throw e;
    }
    firstIndex = segments.firstKey();
  }

  private void openSegment(long number, Path path) throws IOException {
    SegmentFile found = SegmentFile.read(path, number, maxEntryBytes, Long.MAX_VALUE);
    if (found.isUnreadable() || (!segments.isEmpty() && found.firstIndex() != lastIndex + 1)) {
      throw new IOException("the log segment " + path + " changed while it was being opened");
    }
    FileChannel channel = FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE);
    segments.put(
        found.firstIndex(),
        new Segment(path, number, found.firstIndex(), found.capacity(), channel, found.offsets()));
    if (!found.hasHeaderChecksum()) {
      write(SegmentFile.header(number, found.firstIndex(), found.capacity()), 0);
    }
    lastIndex = found.lastIndex();
    endOffset = found.endOffset();
    zeroedTo = endOffset;
  }

  private void createSegment(long number) throws IOException {
    Path path = SegmentFiles.segmentPath(directory, prefix, number);
    creationPending = true;
    // The file stays after a failure and is reused, because a sync may already have it open.
    try (FileChannel file = reserve.write(() -> OwnFiles.create(path))) {
      reserve.writeFully(file, zeros.clear().limit(1), segmentBytes - 1);
      reserve.writeFully(file, SegmentFile.header(number, lastIndex + 1, segmentBytes), 0);
    }
    FileChannel channel = FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE);
    segments.put(
        lastIndex + 1,
        new Segment(path, number, lastIndex + 1, segmentBytes, channel, new ArrayList<>()));
    creationPending = false;
    endOffset = SegmentFile.HEADER_BYTES;
    zeroedTo = endOffset;
  }

  private Segment newest() {
    return Objects.requireNonNull(segments.lastEntry()).getValue();
  }

  /** Returns the segment that holds the entry, or else the nearest one. */
  private Segment segmentOf(long index) {
    return Objects.requireNonNull(segments.floorEntry(Math.max(index, segments.firstKey())))
        .getValue();
  }

  /**
   * Returns the index of the first readable entry, or of the next one if there is none.
   * Thread-safe.
   */
  public long firstIndex() {
    return firstIndex;
  }

  /** Thread-safe. */
  public long lastIndex() {
    return lastIndex;
  }

  public long lastIndexOfSegment(long index) {
    Long next = segments.higherKey(index);
    return next == null ? lastIndex : next - 1;
  }

  public Path pathOf(long index) {
    return segmentOf(index).path;
  }

  /**
   * Returns the size of the segments from the one with {@code from} to the one before {@code to}'s.
   */
  public long bytesBetween(long from, long to) {
    return Math.max(0, segmentOf(to).number - segmentOf(from).number) * segmentBytes;
  }

  // ---- Writing ----

  /**
   * Appends an entry.
   *
   * @throws DiskFullException if there is no space for the entry
   */
  public void append(ByteBuffer payload) throws IOException {
    buffer
        .clear()
        .putInt(payload.remaining())
        .putInt(SegmentFile.checksum(payload))
        .put(payload)
        .flip();
    try {
      allocate(buffer.limit() + SegmentFile.ENTRY_HEADER_BYTES);
    } catch (IOException e) {
      throw reserve.isOutOfSpace(e) ? new DiskFullException(e) : e;
    }
    Segment segment = newest();
    write(buffer, endOffset);
    long index = lastIndex + 1;
    if ((index - segment.firstIndex) % SegmentFile.OFFSET_INTERVAL == 0) {
      segment.offsets.add(endOffset);
    }
    endOffset += buffer.limit();
    lastIndex = index;
  }

  /** Allocates the blocks for an entry and the end marker. Can be repeated after a failure. */
  private void allocate(int bytes) throws IOException {
    Segment segment = newest();
    if (creationPending
        || endOffset + bytes > segment.capacity
        || Math.max(damagedIndex, sealedIndex) >= segment.firstIndex) {
      createSegment(segment.number + 1);
    }
    if (endOffset + bytes > zeroedTo) {
      writeZerosUpTo(Math.min(endOffset + ZEROS_AHEAD_BYTES, newest().capacity));
    }
  }

  /**
   * Appends no more entries to the segment of a committed entry, so that it can be deleted.
   *
   * @return false if that segment is already gone
   */
  public boolean seal(long index) {
    sealedIndex = Math.max(sealedIndex, index);
    return index >= segments.firstKey();
  }

  private void writeZerosUpTo(int offset) throws IOException {
    while (zeroedTo < offset) {
      int bytes = Math.min(PAGE_BYTES - zeroedTo % PAGE_BYTES, offset - zeroedTo);
      write(zeros.clear().limit(bytes), zeroedTo);
      zeroedTo += bytes;
    }
  }

  private void write(ByteBuffer bytes, long offset) throws IOException {
    reserve.writeFully(newest().channel, bytes, offset);
  }

  /**
   * Writes the entries after the index again, with the headers of the segments that follow it.
   * After a failed sync, Linux can keep the lost pages in its cache and mark them as clean. They
   * then pass the checks at startup, but the next sync would succeed without writing them.
   *
   * @throws IOException also if Linux has evicted such a page since those checks
   */
  public void rewriteAfter(long index) throws IOException {
    for (Segment segment : segments.tailMap(segmentOf(index).firstIndex).values()) {
      long last = lastIndexOfSegment(segment.firstIndex);
      if (index >= last && index >= segment.firstIndex) {
        continue;
      }
      int start = index < segment.firstIndex ? 0 : offsetAfter(segment, index);
      int offset = start;
      int end = segment.firstIndex == segments.lastKey() ? endOffset : offsetAfter(segment, last);
      while (offset < end) {
        int bytes = Math.min(PAGE_BYTES - offset % PAGE_BYTES, end - offset);
        buffer.clear();
        fillBuffer(segment, offset, bytes, bytes);
        reserve.writeFully(segment.channel, buffer.flip(), offset);
        offset += bytes;
      }
      // The pages are now dirty, so the next sync writes exactly what is verified here.
      for (offset = Math.max(start, SegmentFile.HEADER_BYTES); offset < end; ) {
        offset += SegmentFile.ENTRY_HEADER_BYTES + readPayload(segment, offset).limit();
      }
    }
  }

  /**
   * Zeroes the bytes after the last entry. The file is read backwards to avoid read-ahead.
   *
   * @return whether there were any, in which case the caller must sync before the next append
   */
  public boolean eraseStaleBytes() throws IOException {
    Segment segment = newest();
    zeroedTo = endOffset;
    for (int end = (int) segment.channel.size(); end > endOffset; end -= SCAN_BYTES) {
      int bytes = Math.min(SCAN_BYTES, end - endOffset);
      buffer.clear();
      fillBuffer(segment, end - bytes, bytes, bytes);
      if (!buffer.flip().equals(zeros.clear().limit(bytes))) {
        writeZerosUpTo(end);
        return true;
      }
    }
    return false;
  }

  /**
   * Drops the pages after the last entry from the page cache, where the scans at startup have left
   * them, partly as large folios. Java has no {@code posix_fadvise}, so the file is shortened and
   * extended again. A crash in between is harmless, because the end marker stays.
   *
   * <p>May wait for the disk, so call it only before the member takes up its Raft role.
   */
  public void evictUnusedPages() throws IOException {
    Segment segment = newest();
    int usedBytes = ((endOffset + SegmentFile.ENTRY_HEADER_BYTES) / PAGE_BYTES + 1) * PAGE_BYTES;
    if (usedBytes < segment.capacity) {
      segment.channel.truncate(usedBytes);
      write(zeros.clear().limit(1), segment.capacity - 1);
      zeroedTo = endOffset;
    }
  }

  /** Removes the entries after the index. The caller must sync before the next append. */
  public void truncate(long index) throws IOException {
    Segment last = segmentOf(index);
    int offset = offsetAfter(last, index);
    deleteSegmentsAfter(last.number);
    int offsets = Math.floorDiv((int) (index - last.firstIndex), SegmentFile.OFFSET_INTERVAL) + 1;
    last.offsets.subList(offsets, last.offsets.size()).clear();
    lastIndex = index;
    endOffset = offset;
    boolean unused = eraseStaleBytes();
  }

  /** Removes all entries, so that the next one gets the given index. */
  public void reset(long index) throws IOException {
    // A number is not used again, because another thread may still be deleting compacted files.
    long number = newest().number + 1;
    deleteSegmentsAfter(0);
    damagedIndex = 0;
    sealedIndex = 0;
    firstIndex = index;
    lastIndex = index - 1;
    createSegment(number);
  }

  /** Deletes the newest segment first, so that a crash leaves no gap. */
  private void deleteSegmentsAfter(long number) throws IOException {
    truncations++;
    creationPending = false;
    while (!segments.isEmpty() && newest().number > number) {
      newest().channel.close();
      segments.remove(segments.lastKey());
    }
    for (Path file :
        SegmentFiles.list(directory, prefix).tailMap(number, false).descendingMap().values()) {
      Files.deleteIfExists(file);
    }
    AtomicFile.syncDirectory(directory);
  }

  /**
   * Removes the segments whose entries all precede the index.
   *
   * @return their files, which the caller must delete in this order; that is too slow for the Raft
   *     thread
   */
  public List<Path> compact(long index) throws IOException {
    Map<Long, Segment> obsolete = segments.headMap(segmentOf(index).firstIndex);
    List<Path> files = new ArrayList<>();
    for (Segment segment : obsolete.values()) {
      segment.channel.close();
      files.add(segment.path);
    }
    obsolete.clear();
    firstIndex = Math.max(firstIndex, segments.firstKey());
    return files;
  }

  // ---- Reading ----

  /**
   * Returns the payload of a readable entry. It is valid until the next call of any method.
   *
   * @throws IOException if the segment is damaged
   */
  public ByteBuffer read(long index, Cursor cursor) throws IOException {
    Segment segment = segmentOf(index);
    int offset =
        cursor.nextIndex == index && isCurrent(cursor) && index > segment.firstIndex
            ? cursor.nextOffset
            : offsetAfter(segment, index - 1);
    ByteBuffer payload = readPayload(segment, offset);
    cursor.truncations = truncations;
    cursor.nextIndex = index + 1;
    cursor.nextOffset = offset + SegmentFile.ENTRY_HEADER_BYTES + payload.limit();
    return payload;
  }

  /** Moves a cursor as if it had read the last entry. */
  public void moveToEnd(Cursor cursor) {
    cursor.truncations = truncations;
    cursor.nextIndex = lastIndex + 1;
    cursor.nextOffset = endOffset;
  }

  /**
   * Returns false if entries have been removed from the end of the log since the cursor's last
   * read.
   */
  public boolean isCurrent(Cursor cursor) {
    return cursor.truncations == truncations;
  }

  /** Verifies the entries that it skips, because a damaged length could lead to a wrong entry. */
  private int offsetAfter(Segment segment, long index) throws IOException {
    int entries = (int) (index + 1 - segment.firstIndex);
    int known = Math.min(entries / SegmentFile.OFFSET_INTERVAL, segment.offsets.size() - 1);
    int offset = segment.offsets.get(known);
    for (int i = known * SegmentFile.OFFSET_INTERVAL; i < entries; i++) {
      offset += SegmentFile.ENTRY_HEADER_BYTES + readPayload(segment, offset).limit();
    }
    return offset;
  }

  private ByteBuffer readPayload(Segment segment, int offset) throws IOException {
    buffer.clear();
    // The kernel may have evicted the page after the last entry. Reading it would start read-ahead,
    // which then stays ahead of the log for the rest of the segment.
    int remaining =
        segment.firstIndex == segments.lastKey() ? endOffset - offset : FIRST_READ_BYTES;
    fillBuffer(
        segment,
        offset,
        SegmentFile.ENTRY_HEADER_BYTES,
        Math.max(SegmentFile.ENTRY_HEADER_BYTES, Math.min(remaining, FIRST_READ_BYTES)));
    int length = buffer.getInt(0);
    if (length > 0 && length <= maxEntryBytes) {
      int bytes = SegmentFile.ENTRY_HEADER_BYTES + length;
      fillBuffer(segment, offset, bytes, bytes);
      ByteBuffer payload = buffer.slice(SegmentFile.ENTRY_HEADER_BYTES, length);
      if (SegmentFile.checksum(payload) == buffer.getInt(Integer.BYTES)) {
        return payload;
      }
    }
    throw new IOException(
        "the log entry at byte "
            + offset
            + " of "
            + segment.path.getFileName()
            + " has a wrong length or checksum");
  }

  private void fillBuffer(Segment segment, long offset, int minBytes, int maxBytes)
      throws IOException {
    buffer.limit(maxBytes);
    while (buffer.position() < minBytes) {
      if (segment.channel.read(buffer, offset + buffer.position()) < 0) {
        throw new EOFException(
            segment.path.getFileName()
                + " is truncated after "
                + segment.channel.size()
                + " bytes");
      }
    }
  }

  // ---- Damage ----

  /**
   * Makes the entries up to a damaged one unreadable, and appends no more entries to its segment.
   */
  public void discardThrough(long index) {
    damagedIndex = Math.max(damagedIndex, index);
    firstIndex = Math.max(firstIndex, index + 1);
  }

  /** Returns the last discarded entry of a segment that is not compacted yet, or 0. */
  public long damagedIndex() {
    return damagedIndex >= segments.firstKey() ? damagedIndex : 0;
  }

  /**
   * Returns whether the newest file was truncated or deleted since the last call. Appends would
   * still succeed, but no restart could read them.
   */
  public boolean hasNewestFileShrunk() {
    long previous = newest().number == measuredSegment ? measuredBytes : newest().capacity;
    measuredSegment = newest().number;
    measuredBytes = newest().path.toFile().length();
    return measuredBytes < previous;
  }

  /** Returns the entries up to an index, by segment. */
  public List<SegmentRange> rangesUpTo(long index) {
    List<SegmentRange> ranges = new ArrayList<>();
    long last = Math.min(index, lastIndex);
    for (Segment segment : segments.headMap(last, true).descendingMap().values()) {
      ranges.add(
          new SegmentRange(
              segment.path,
              segment.number,
              segment.firstIndex,
              last,
              segment.number == newest().number ? endOffset : 0));
      last = segment.firstIndex - 1;
    }
    return ranges;
  }

  /** Reads a range as the next start would, and describes its damage, if any. Thread-safe. */
  public @Nullable String findDamage(SegmentRange range) {
    try {
      if (range.appendOffset > 0) {
        cacheWithoutReadAhead(range.path, range.appendOffset + ZEROS_AHEAD_BYTES);
      }
      SegmentFile found =
          SegmentFile.read(range.path, range.number, maxEntryBytes, range.lastIndex);
      return found.firstIndex() == range.firstIndex && found.lastIndex() == range.lastIndex
          ? null
          : Objects.requireNonNullElse(found.problem(), "it ends at index " + found.lastIndex());
    } catch (NoSuchFileException e) {
      return "the file was deleted";
    } catch (IOException e) {
      return SegmentFiles.indicatesDamage(e) ? e.toString() : null;
    }
  }

  /** Reads the start of a file backwards, so that a forward scan finds every page in the cache. */
  private static void cacheWithoutReadAhead(Path path, int bytes) throws IOException {
    ByteBuffer chunk = ByteBuffer.allocate(SCAN_BYTES);
    try (FileChannel channel = FileChannel.open(path)) {
      for (int offset = bytes - bytes % SCAN_BYTES; offset >= 0; offset -= SCAN_BYTES) {
        int unused = channel.read(chunk.clear(), offset);
      }
    }
  }

  @Override
  public void close() throws IOException {
    for (Segment segment : segments.values()) {
      segment.channel.close();
    }
  }
}
