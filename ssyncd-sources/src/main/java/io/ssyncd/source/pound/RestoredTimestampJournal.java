package io.ssyncd.source.pound;

import com.google.common.collect.Lists;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.session.HttpKey;
import io.ssyncd.table.packed.PackedMapView;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.zip.CRC32;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps {@link RestoredTimestamps} across a restart of the daemon. Not thread-safe.
 *
 * <p>The owner-only file consists of blocks: {@code length i32 | CRC-32 i32 | entries}. Its times
 * follow the wall clock, which is all that two processes share. The last entry for a key wins.
 * Removals are not recorded, because an outdated entry no longer matches Pound's timestamp. Appends
 * are not synced, because a power loss also empties Pound.
 */
final class RestoredTimestampJournal {
  private static final Logger log = LoggerFactory.getLogger(RestoredTimestampJournal.class);
  private static final int HEADER_BYTES = 2 * Integer.BYTES;
  private static final int MAX_BLOCK_BYTES = PoundControl.MAX_BATCH * RestoredTimestamp.MAX_BYTES;

  /** The file is compacted when it has this many entries for each live one. */
  private static final long COMPACTION_RATIO = 5;

  private final Path file;
  private final String farm;
  private final HostClock clock;
  private final RestoredTimestamps timestamps;

  /** The entries that are pending in the file. */
  private final Map<HttpKey, RestoredTimestamp> pending = new HashMap<>();

  private long entryCount;

  /** How far the times in the file are ahead of those in memory. */
  private long correctionMs;

  /** False if the file is missing or may end in an incomplete block. */
  private boolean appendable;

  RestoredTimestampJournal(
      Path directory, String farm, RestoredTimestamps timestamps, HostClock clock) {
    this.clock = clock;
    this.correctionMs = clock.correctionMillis();
    this.file = directory.resolve(farm + ".restored");
    this.farm = farm;
    this.timestamps = timestamps;
  }

  /** Loads the blocks up to the first damaged one. */
  void load() {
    if (!Files.exists(file)) {
      return;
    }
    try (DataInputStream in =
        new DataInputStream(new BufferedInputStream(Files.newInputStream(file)))) {
      while (in.available() > 0) {
        ByteBuffer block = readBlock(in);
        while (block.hasRemaining()) {
          RestoredTimestamp entry = RestoredTimestamp.decode(farm, block).later(-correctionMs);
          timestamps.put(entry);
          onEntryInFile(entry);
        }
      }
      appendable = true;
    } catch (IOException e) {
      log.warn(
          "Farm {}: cannot read all of {} ({}). Sessions that were restored to the running Pound"
              + " may expire up to one TTL late.",
          farm,
          file,
          e.toString());
    }
  }

  private static ByteBuffer readBlock(DataInputStream in) throws IOException {
    int length = in.readInt();
    int expected = in.readInt();
    if (length < 0 || length > MAX_BLOCK_BYTES) {
      throw new IOException("a block has the invalid length " + length);
    }
    byte[] entries = in.readNBytes(length);
    if (checksum(entries, entries.length) != expected) {
      throw new IOException("a block has a wrong checksum");
    }
    return ByteBuffer.wrap(entries);
  }

  /** Appends at most {@link PoundControl#MAX_BATCH} entries. */
  void append(List<RestoredTimestamp> entries) throws IOException {
    if (!appendable
        || entryCount > COMPACTION_RATIO * (timestamps.size() + PoundControl.MAX_BATCH)) {
      compact();
    }
    ByteBuffer block = ByteBuffer.allocate(entries.size() * RestoredTimestamp.MAX_BYTES);
    entries.forEach(entry -> entry.later(correctionMs).encodeTo(block));
    appendable = false;
    try (OutputStream out = Files.newOutputStream(file, StandardOpenOption.APPEND)) {
      writeBlock(block, out);
    }
    appendable = true;
    entries.forEach(this::onEntryInFile);
  }

  private void onEntryInFile(RestoredTimestamp entry) {
    entryCount++;
    if (entry.isPending()) {
      pending.put(entry.key(), entry);
    } else {
      pending.remove(entry.key());
    }
  }

  /**
   * Records what became of the pending entries. After a restart, a pending entry would match a
   * client's timestamp too.
   *
   * @return a view of the keys that Pound has still not reported
   */
  Set<HttpKey> appendOutcomes() throws IOException {
    if (entryCount > 0 && correctionMs != clock.correctionMillis()) {
      compact();
    }
    List<RestoredTimestamp> outcomes = new ArrayList<>();
    for (RestoredTimestamp entry : pending.values()) {
      RestoredTimestamp now = timestamps.get(entry.key());
      if (now == null) {
        outcomes.add(entry.withPoundTime(0)); // Pound never reports the time 0.
      } else if (!now.isPending()) {
        outcomes.add(now);
      }
    }
    for (List<RestoredTimestamp> batch : Lists.partition(outcomes, PoundControl.MAX_BATCH)) {
      append(batch);
    }
    return pending.keySet();
  }

  /** Deletes the file once no timestamp needs correction, because it contains session keys. */
  void deleteIfUnused() throws IOException {
    if (entryCount > 0 && timestamps.size() == 0) {
      entryCount = 0;
      appendable = false;
      Files.deleteIfExists(file);
    }
  }

  /** Rewrites the file, if it exists, without the keys of removed entries. */
  void eraseRemovedEntries() throws IOException {
    if (Files.exists(file)) {
      compact();
    }
  }

  private void compact() throws IOException {
    long nextCorrectionMs = clock.correctionMillis();
    ByteArrayOutputStream content = new ByteArrayOutputStream();
    ByteBuffer block = ByteBuffer.allocate(MAX_BLOCK_BYTES);
    PackedMapView.Cursor each = timestamps.cursor();
    while (each.next()) {
      if (block.remaining() < each.length()) {
        writeBlock(block, content);
      }
      RestoredTimestamp.decode(farm, ByteBuffer.wrap(each.bytes(), each.offset(), each.length()))
          .later(nextCorrectionMs)
          .encodeTo(block);
    }
    writeBlock(block, content);
    FarmConfigCache.writePrivateFile(file, content.toByteArray());
    correctionMs = nextCorrectionMs;
    entryCount = timestamps.size();
  }

  private static void writeBlock(ByteBuffer block, OutputStream out) throws IOException {
    int length = block.position();
    out.write(
        ByteBuffer.allocate(HEADER_BYTES)
            .putInt(length)
            .putInt(checksum(block.array(), length))
            .array());
    out.write(block.array(), 0, length);
    block.clear();
  }

  private static int checksum(byte[] bytes, int length) {
    CRC32 crc = new CRC32();
    crc.update(bytes, 0, length);
    return (int) crc.getValue();
  }
}
