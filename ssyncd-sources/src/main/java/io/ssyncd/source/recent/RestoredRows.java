package io.ssyncd.source.recent;

import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Remembers, across daemon restarts, the rows of one xt_recent table that ssyncd wrote and that a
 * stock kernel stamped with the time of the write. Thread-safe.
 *
 * <p>The owner-only file holds the boot ID, then entries: {@code v6 u8 | address u128 | fingerprint
 * i64}. The last entry for an address wins. Removals are not appended, because an outdated or
 * damaged entry matches no row. Nothing is synced, because a power loss also empties the kernel.
 *
 * <p>A row that has a replicated entry and that no packet has hit always counts as restored, even
 * if an operator added it.
 */
final class RestoredRows {
  static final String SUFFIX = ".restored";

  private static final int MAX_ROWS = 1_000_000;

  /** The file is rewritten when it would exceed twice the rows by this many entries. */
  private static final int SPARE_ENTRIES = 1024;

  private static final int ENTRY_BYTES = 25;

  /** The fingerprint of a row that is about to be written. It matches a row without packets. */
  private static final long PENDING = 0;

  private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");
  private static final Logger log = LoggerFactory.getLogger(RestoredRows.class);

  private final @Nullable Path file;
  private final Map<RecentAddress, Long> fingerprints = new HashMap<>();
  private final Map<RecentAddress, Long> unsaved = new HashMap<>();
  private boolean failing;
  private boolean overflowed;

  /** The number of entries in the file, or -1 if it is missing or may end in a partial entry. */
  private long entriesInFile = -1;

  /**
   * @param file null to remember the rows only in memory
   */
  RestoredRows(@Nullable Path file) {
    this.file = file;
    if (file != null && Files.exists(file)) {
      try {
        load(ByteBuffer.wrap(Files.readAllBytes(file)));
      } catch (IOException e) {
        log.warn(
            "Cannot read {}, so restored xt_recent rows count as added by hand: {}",
            file,
            e.toString());
      }
    }
  }

  private void load(ByteBuffer from) throws IOException {
    byte[] boot = Files.readAllBytes(BOOT_ID);
    if (Arrays.equals(boot, Arrays.copyOf(from.array(), boot.length))) {
      from.position(boot.length);
      while (from.remaining() >= ENTRY_BYTES) {
        fingerprints.put(
            new RecentAddress(from.get() != 0, from.getLong(), from.getLong()), from.getLong());
      }
    }
  }

  /** Returns whether ssyncd wrote the row, and nothing has changed it since. */
  synchronized boolean contains(RecentRow row) {
    Long held = fingerprints.get(row.address());
    return held != null && (held == PENDING ? row.ttl() == 0 : held == fingerprint(row));
  }

  /** Covers the TTL and the hit count too, because a packet can arrive in the tick of the write. */
  private static long fingerprint(RecentRow row) {
    return (row.lastSeen() << 24) | ((long) row.stamps() << 8) | row.ttl();
  }

  synchronized void addPending(RecentAddress address) {
    put(address, PENDING);
  }

  synchronized void add(RecentRow row) {
    put(row.address(), fingerprint(row));
  }

  private void put(RecentAddress address, long fingerprint) {
    if (fingerprints.size() < MAX_ROWS || fingerprints.containsKey(address)) {
      fingerprints.put(address, fingerprint);
      unsaved.put(address, fingerprint);
    } else if (!overflowed) {
      overflowed = true;
      log.warn(
          "{} is full. Further restored xt_recent rows count as added by hand after a restart.",
          file);
    }
  }

  /** Forgets the rows that have changed or are missing from {@code kernelRows}. */
  synchronized void retain(Map<RecentAddress, RecentRow> kernelRows) {
    fingerprints
        .keySet()
        .removeIf(
            address -> {
              RecentRow row = kernelRows.get(address);
              return row == null || !contains(row);
            });
  }

  /** Saves the added rows. A failure is only logged, because it must not prevent a restore. */
  synchronized void save() {
    try {
      long entries = entriesInFile + unsaved.size();
      if (file == null || unsaved.isEmpty()) {
        return;
      } else if (entriesInFile < 0 || entries > 2L * fingerprints.size() + SPARE_ENTRIES) {
        rewrite();
      } else {
        entriesInFile = -1;
        Files.write(file, encode(new byte[0], unsaved), StandardOpenOption.APPEND);
        entriesInFile = entries;
      }
      failing = false;
    } catch (IOException e) {
      if (!failing) {
        log.warn(
            "Cannot write {}. After a restart, restored xt_recent rows may count as added by hand:"
                + " {}",
            file,
            e.toString());
      }
      failing = true;
    } finally {
      unsaved.clear();
    }
  }

  /** Replaces the file, which erases the addresses of all forgotten rows. */
  synchronized void rewrite() throws IOException {
    entriesInFile = -1;
    if (file == null) {
      return;
    }
    Path temporary = file.resolveSibling(file.getFileName() + ".tmp");
    if (fingerprints.isEmpty()) {
      Files.deleteIfExists(temporary);
      Files.deleteIfExists(file);
      return;
    }
    OwnFiles.makeDirectory(file.resolveSibling(""));
    byte[] content = encode(Files.readAllBytes(BOOT_ID), fingerprints);
    AtomicFile.replace(file, temporary, content, AtomicFile.FsyncMode.NONE);
    entriesInFile = fingerprints.size();
  }

  private static byte[] encode(byte[] header, Map<RecentAddress, Long> entries) {
    ByteBuffer to = ByteBuffer.allocate(header.length + entries.size() * ENTRY_BYTES).put(header);
    entries.forEach(
        (address, fingerprint) ->
            to.put((byte) (address.v6() ? 1 : 0))
                .putLong(address.high())
                .putLong(address.low())
                .putLong(fingerprint));
    return to.array();
  }
}
