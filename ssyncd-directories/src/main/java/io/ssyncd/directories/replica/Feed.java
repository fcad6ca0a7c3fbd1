package io.ssyncd.directories.replica;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.Descriptor;
import io.ssyncd.directories.disk.EntryStat;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.index.DirectoryIndex;
import io.ssyncd.directories.index.DirectoryIndex.Cursor;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.index.EntryTable.Row;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.merge.TopRules.Top;
import io.ssyncd.directories.merge.Version;
import io.ssyncd.directories.replica.StopException.Cause;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Serves this member's rows and the contents of its files to the peers. Thread-safe. */
final class Feed {
  /**
   * Counting the remaining rows takes time in proportion to them, so it is repeated only this
   * often.
   */
  private static final long RECOUNT_MS = 5_000;

  private static final long MAX_WAIT_MS = 5_000;

  private final Store store;
  private final DirectoryIndex index;
  private final Publisher publisher;
  private final StatusReporter reporter;
  private final TopDirectory top;

  /** The last count for each peer. The store's lock guards it. */
  private final Map<String, Backlog> backlogs = new HashMap<>();

  private record Backlog(long rows, long countedAt) {}

  /**
   * The end of a page. It starts with the byte 1, which release 1.3.0 takes as proof that all
   * members of the directory replicate ACLs.
   *
   * @param incomplete whether the sender has read only a part of some peer's rows
   * @param unpublishedMs how long the sender's oldest unpublished change has waited
   * @param installed the sender has stored all of the reader's tombstones up to here
   */
  record Trailer(boolean incomplete, long unpublishedMs, Cursor installed) {}

  /** The IDs of a reader, which needs no version that it has written alone. */
  private record OwnIds(long writer, long joinId) {}

  /**
   * The response to a poll.
   *
   * @param mustRejoin whether the reader has missed tombstones that have expired
   * @param firstScan whether the sender is still reading its tree for the first time
   * @param remaining an estimate of the rows that follow this page; 0 only if none does
   * @param ageMs the age of the page's oldest change
   * @param rows each live row follows its ancestors, which may lie outside the cursor's range
   */
  record Page(
      Cursor next,
      long settings,
      boolean mustRejoin,
      boolean firstScan,
      long remaining,
      long ageMs,
      List<Row> rows,
      Trailer trailer) {
    void writeTo(DataOutputStream out) throws IOException {
      out.writeLong(next.writer());
      out.writeLong(next.sequence());
      out.writeLong(settings);
      out.writeBoolean(mustRejoin);
      out.writeBoolean(firstScan);
      out.writeLong(remaining);
      out.writeLong(ageMs);
      out.writeInt(rows.size());
      for (Row row : rows) {
        out.writeLong(row.sequence());
        out.writeUTF(row.path());
        row.version().writeTo(out);
      }
      out.writeBoolean(true);
      out.writeBoolean(trailer.incomplete);
      out.writeLong(trailer.unpublishedMs);
      out.writeLong(trailer.installed.writer());
      out.writeLong(trailer.installed.sequence());
    }

    static Page readFrom(DataInputStream in) throws IOException {
      List<Row> rows = new ArrayList<>();
      Cursor next = new Cursor(in.readLong(), in.readLong());
      long settings = in.readLong();
      boolean mustRejoin = in.readBoolean();
      boolean firstScan = in.readBoolean();
      long remaining = in.readLong();
      long ageMs = in.readLong();
      int count = in.readInt();
      if (count > Store.BATCH + RawPaths.MAX_PATH_BYTES) {
        throw new IOException("the peer sent a page of " + count + " rows");
      }
      for (int i = 0; i < count; i++) {
        rows.add(new Row(in.readLong(), in.readUTF(), 0, 0, Version.readFrom(in)));
      }
      in.skipNBytes(1);
      Trailer trailer =
          new Trailer(in.readBoolean(), in.readLong(), new Cursor(in.readLong(), in.readLong()));
      return new Page(next, settings, mustRejoin, firstScan, remaining, ageMs, rows, trailer);
    }
  }

  /**
   * A page, and the top directory that protects its entries. Release 1.3.0 neither asks for that
   * directory nor sends it.
   */
  record Response(Page page, @Nullable Top top) {
    static Response readFrom(DataInputStream in) throws IOException {
      Page page = Page.readFrom(in);
      if (in.read() <= 0) {
        return new Response(page, null);
      }
      Top top = new Top(Content.readFrom(in), in.readLong(), in.readBoolean());
      if (!top.attributes().isDirectory() || (top.attributes().mode() & ~07777) != 0) {
        throw new IOException("the peer sent an invalid top directory");
      }
      return new Response(page, top);
    }
  }

  Feed(Store store, Publisher publisher, StatusReporter reporter, TopDirectory top) {
    this.top = top;
    this.reporter = reporter;
    this.publisher = publisher;
    this.store = store;
    this.index = store.index;
  }

  /**
   * @param ownWriter omits the versions that only this writer has contributed to; 0 for none
   */
  static byte[] pollRequest(Store reader, Cursor cursor, long waitMs, long ownWriter)
      throws IOException {
    return Protocol.request(
        Protocol.POLL,
        out -> {
          out.writeLong(cursor.writer());
          out.writeLong(cursor.sequence());
          out.writeLong(waitMs);
          out.writeLong(ownWriter);
          out.writeLong(reader.joinId);
          out.writeLong(reader.indexAgeMs());
          // This asks for the top directory.
          out.writeBoolean(true);
        });
  }

  void poll(String peer, DataInputStream in, DataOutputStream out) throws IOException {
    Cursor given = new Cursor(in.readLong(), in.readLong());
    long cursor = given.writer() == store.writer ? given.sequence() : 0;
    long waitMs = Math.min(in.readLong(), MAX_WAIT_MS);
    long peersWriter = in.readLong();
    long joinId = in.readLong();
    long indexAgeMs = in.readLong();
    boolean mustRejoin =
        store.locked(
            () -> {
              store.requireJoinOrder(peer, joinId, indexAgeMs);
              return !acknowledge(peer, cursor);
            });
    store.awaitCommitAfter(cursor, waitMs);
    OwnIds own = new OwnIds(peersWriter, peersWriter == 0 ? 0 : joinId);
    store.locked(() -> page(peer, own, cursor, mustRejoin)).writeTo(out);
    if (in.read() > 0) {
      Top published = top.published();
      out.writeBoolean(published != null);
      if (published != null) {
        published.attributes().writeTo(out);
        out.writeLong(published.changedMs());
        out.writeBoolean(published.hasFiles());
      }
    }
  }

  private Trailer trailer(String peer) {
    Cursor read = index.cursor(peer);
    return new Trailer(
        !store.partlyReadPeers.isEmpty(),
        Math.max(0, Store.now() - reporter.unpublishedSince()),
        new Cursor(
            read.writer(), Math.min(read.sequence(), index.pending.firstTombstoneFrom(peer) - 1)));
  }

  /** Returns false if the peer was removed from the directory while tombstones expired. */
  private boolean acknowledge(String peer, long cursor) {
    if (!index.hasIssued(cursor)) {
      throw new StopException(
          Cause.REJOIN, peer + " has read changes that this index lacks, so the host was restored");
    }
    Long acknowledged = index.acknowledged(peer);
    if (acknowledged == null && cursor > 0 && cursor < index.get(Variable.EXPIRED)) {
      return false;
    }
    if (acknowledged == null || acknowledged != cursor) {
      index.acknowledge(peer, cursor);
    }
    return true;
  }

  private Page page(String peer, OwnIds own, long cursor, boolean mustRejoin) {
    List<Row> rows = index.entries.after(cursor, Store.BATCH);
    Map<String, Row> page = new LinkedHashMap<>();
    int taken = 0;
    long ageMs = 0;
    while (taken < rows.size() && page.size() < Store.BATCH) {
      Row row = rows.get(taken++);
      if (row.version().seen().hasOnlyWriter(own.writer)
          || row.version().seen().hasOnlyWriter(own.joinId)) {
        continue;
      }
      ageMs = Math.max(ageMs, System.currentTimeMillis() - row.time());
      if (!row.version().isTombstone()) {
        addDirectory(RawPaths.parent(row.path()), page);
      }
      page.putIfAbsent(row.path(), row);
    }
    long next = index.get(Variable.SEQUENCE);
    long remaining = 0;
    if (taken < rows.size() || taken == Store.BATCH) {
      next = rows.get(taken - 1).sequence();
      Backlog last = backlogs.get(peer);
      Backlog backlog =
          last == null || last.rows <= taken || Store.now() - last.countedAt > RECOUNT_MS
              ? new Backlog(index.entries.countAfter(next), Store.now())
              : new Backlog(last.rows - taken, last.countedAt);
      backlogs.put(peer, backlog);
      remaining = backlog.rows;
    }
    if (remaining > 0) {
      ageMs = Math.max(ageMs, System.currentTimeMillis() - rows.get(0).time());
    }
    return new Page(
        new Cursor(store.writer, next),
        store.settingsHash(),
        mustRejoin,
        index.get(Variable.INDEXED) == 0,
        remaining,
        ageMs,
        List.copyOf(page.values()),
        trailer(peer));
  }

  private void addDirectory(String path, Map<String, Row> page) {
    Row row = path.isEmpty() || page.containsKey(path) ? null : index.entries.get(path);
    if (row != null && row.version().isLiveDirectory()) {
      addDirectory(RawPaths.parent(path), page);
      page.put(path, row);
    }
  }

  /** Sends files without locking them. The receiver verifies their hashes. */
  void fetch(DataInputStream in, DataOutputStream out) throws IOException {
    List<long[]> wanted = new ArrayList<>();
    for (int i = in.readUnsignedShort(); i > 0; i--) {
      wanted.add(new long[] {in.readLong(), in.readLong()});
    }
    Map<Long, Row> rows =
        store
            .locked(
                () -> index.entries.withSequences(wanted.stream().map(each -> each[0]).toList()))
            .stream()
            .collect(Collectors.toMap(Row::sequence, row -> row));
    try (Tree tree = store.openTree()) {
      ContentReader reader = store.newReader(tree);
      for (long[] each : wanted) {
        Row row = rows.get(each[0]);
        if (row == null || row.version().isTombstone()) {
          out.writeInt(Protocol.WITHDRAWN);
          continue;
        }
        try (Descriptor file = tree.open(row.path())) {
          EntryStat stat = file == null ? null : file.stat();
          if (file != null
              && stat != null
              && stat.isFile()
              && (stat.fingerprint() == row.fingerprint()
                  || row.fingerprint() == EntryStat.UNKNOWN)) {
            Protocol.writeContents(reader, file, each[1], row.version().content().size(), out);
          } else {
            // Some changes cause no event, such as a new hard link.
            publisher.changed(row.path(), false, false);
            out.writeInt(Protocol.CHANGED);
          }
        } catch (IOException e) {
          // If the connection has failed, this write fails too.
          out.writeInt(Protocol.FAILED);
          out.writeUTF(String.valueOf(e.getMessage()));
        }
      }
    }
  }
}
