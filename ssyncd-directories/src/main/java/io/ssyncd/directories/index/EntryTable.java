package io.ssyncd.directories.index;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.merge.Version;
import java.io.IOException;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The current version of every path. Each change gives the row a new sequence number, so the table
 * is also the feed that other members read. The column {@code kind} is 0 for a tombstone, 1 for a
 * file or link, and 2 for a directory.
 */
public final class EntryTable {
  private static final String SELECT =
      "SELECT seq, parent, name, fingerprint, time, version FROM entry ";

  private static final int CACHED_ROWS = 2048;

  private final Database db;
  private final Variables variables;
  private final EarlierTable earlier;

  private boolean allHaveChecksums;

  /** Selects the files for {@link Variable#EXEMPT_FILES}. */
  Predicate<String> exempt = path -> false;

  /**
   * The rows of recently used paths, including absent ones. A new file is looked up several times
   * in a row, and the JDBC driver's cost for each query exceeds SQLite's.
   */
  private final Map<String, Optional<Row>> recent =
      new LinkedHashMap<>() {
        private static final long serialVersionUID = 1;

        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Optional<Row>> eldest) {
          return size() > CACHED_ROWS;
        }
      };

  /**
   * @param fingerprint the fingerprint of the entry on disk when it held this version
   * @param time since when this member could have offered the version, in milliseconds since the
   *     epoch
   */
  public record Row(long sequence, String path, long fingerprint, long time, Version version) {}

  /**
   * An entry of a directory, for a scan.
   *
   * @param fingerprint what the scan should find if nothing has changed since the last inspection
   */
  public record Child(String name, long fingerprint) {}

  EntryTable(Database db, Variables variables, EarlierTable earlier) {
    this.earlier = earlier;
    this.db = db;
    this.variables = variables;
  }

  private Row read(ResultSet row) throws SQLException, IOException {
    long sequence = row.getLong(1);
    String path = Database.path(row, 2);
    boolean checked = sequence <= variables.get(Variable.CHECKSUMS);
    return new Row(
        sequence,
        path,
        row.getLong(4),
        row.getLong(5),
        VersionColumn.decode(path, sequence, row.getBytes(6), checked));
  }

  /**
   * Gives checksums to the next rows that an earlier release has written, and returns whether more
   * may follow. Such a release numbers its rows above {@link Variable#CHECKSUMS}, also after a
   * downgrade, so the conversion can stop and continue at any point.
   */
  public boolean addChecksums(int limit) {
    List<Row> rows = after(variables.get(Variable.CHECKSUMS), limit);
    for (Row row : rows) {
      db.update(
          "UPDATE entry SET version = ?1 WHERE seq = ?2 AND version <> ?1",
          VersionColumn.encode(row.path(), row.sequence(), row.version()),
          row.sequence());
      variables.set(Variable.CHECKSUMS, row.sequence());
    }
    allHaveChecksums = rows.size() < limit;
    return !allHaveChecksums;
  }

  public @Nullable Row get(String path) {
    Optional<Row> row = recent.get(path);
    if (row == null) {
      row =
          Optional.ofNullable(
              withSequence(
                  db.number(
                      "SELECT seq FROM entry WHERE parent = ? AND name = ?",
                      RawPaths.parent(path),
                      RawPaths.name(path))));
      if (row.isPresent() && !row.get().path().equals(path)) {
        throw new IndexException(new IOException("a path leads to the row of another"));
      }
      recent.put(path, row);
    }
    return row.orElse(null);
  }

  public List<Row> after(long sequence, int limit) {
    return db.list(SELECT + "WHERE seq > ? ORDER BY seq LIMIT ?", this::read, sequence, limit);
  }

  /**
   * The driver reads the name of each column for every query, so a likely miss asks only for seq.
   */
  private @Nullable Row withSequence(long sequence) {
    return sequence == 0 ? null : db.find(SELECT + "WHERE seq = ?", this::read, sequence);
  }

  public List<Row> withSequences(List<Long> sequences) {
    return db.list(
        SELECT + "WHERE seq IN (SELECT value FROM json_each(CAST(? AS TEXT)))",
        this::read,
        sequences.toString());
  }

  public long countAfter(long sequence) {
    return db.number("SELECT count(*) FROM entry WHERE seq > ?", sequence);
  }

  public List<Row> directoriesAfter(long sequence, int limit) {
    return db.list(
        SELECT + "WHERE kind = 2 AND seq > ? ORDER BY seq LIMIT ?", this::read, sequence, limit);
  }

  /** Returns a file that has the same data, if there is one. */
  public @Nullable Row withData(Content content) {
    Row row =
        withSequence(
            db.number(
                "SELECT seq FROM entry WHERE hash = ? ORDER BY seq DESC LIMIT 1",
                content.shortHash()));
    return row != null && row.version().content().hasSameData(content) ? row : null;
  }

  /** Returns the paths of some files that probably have the same data. */
  public List<String> pathsWithData(Content content, int limit) {
    return db.list(
        "SELECT parent, name FROM entry WHERE hash = ? LIMIT ?",
        row -> Database.path(row, 1),
        content.shortHash(),
        limit);
  }

  /** Returns a page of a directory's entries that are live or held, sorted by name. */
  public List<Child> children(String directory, String afterName, int limit) {
    return db.list(
        """
        SELECT name, coalesce(held.fingerprint, entry.fingerprint)
        FROM entry LEFT JOIN held USING(parent, name)
        WHERE parent = ? AND name > ? AND (kind <> 0 OR held.fingerprint IS NOT NULL)
        ORDER BY name LIMIT ?\
        """,
        row -> new Child(Database.raw(row, 1), row.getLong(2)),
        directory,
        afterName,
        limit);
  }

  public boolean hasLiveChildren(String directory) {
    return db.number("SELECT 1 FROM entry WHERE parent = ? AND kind <> 0 LIMIT 1", directory) != 0;
  }

  /**
   * Stores a version under a new sequence number.
   *
   * @param replaced the current row of the path
   */
  public void put(String path, @Nullable Row replaced, Version version, long fingerprint) {
    put(path, replaced, version, fingerprint, 0);
  }

  /** Stores a local change that has waited for its publication. */
  public void put(
      String path, @Nullable Row replaced, Version version, long fingerprint, long waitedMs) {
    long now = System.currentTimeMillis();
    if (replaced != null) {
      count(path, replaced.version(), -1);
      if (!replaced.version().content().hasSameData(version.content())) {
        earlier.add(path, replaced.version().content(), now);
      }
    }
    count(path, version, 1);
    Content live = version.live();
    variables.set(Variable.CHANGED, now);
    long sequence = variables.add(Variable.SEQUENCE, 1);
    recent.put(path, Optional.of(new Row(sequence, path, fingerprint, now - waitedMs, version)));
    db.update(
        "INSERT OR REPLACE INTO entry VALUES(?, ?, ?, ?, ?, ?, ?, ?, ?)",
        sequence,
        RawPaths.parent(path),
        RawPaths.name(path),
        live == null ? 0 : live.isDirectory() ? 2 : 1,
        live == null || live.isDirectory() ? null : live.shortHash(),
        live == null || live.isDirectory() ? null : HeldTable.renameKey(live),
        fingerprint,
        now - waitedMs,
        VersionColumn.encode(path, sequence, version));
    if (allHaveChecksums) {
      variables.set(Variable.CHECKSUMS, sequence);
    }
  }

  /** Records that the entry on disk still holds the row's version. Peers are not told. */
  public void setFingerprint(Row row, long fingerprint) {
    recent.remove(row.path());
    db.update("UPDATE entry SET fingerprint = ? WHERE seq = ?", fingerprint, row.sequence());
  }

  /** Removes a row without a tombstone, so that other members keep the entry. */
  public void forget(Row row) {
    count(row.path(), row.version(), -1);
    recent.remove(row.path());
    db.update("DELETE FROM entry WHERE seq = ?", row.sequence());
  }

  /** Removes some of the tombstones that are older than both limits, and returns their number. */
  public int expireTombstones(long beforeTime, long upToSequence, int limit) {
    List<Row> rows =
        db.list(
            SELECT + "INDEXED BY entry_tombstone WHERE kind = 0 AND time < ? AND seq <= ? LIMIT ?",
            this::read,
            beforeTime,
            upToSequence,
            limit);
    rows.forEach(this::expire);
    return rows.size();
  }

  /**
   * Examines the next tombstones up to a sequence number, and removes those of short-lived entries.
   * Returns whether more may follow.
   */
  public boolean sweepTombstones(long upToSequence, int limit) {
    long from = variables.get(Variable.SWEPT);
    long to =
        db.number(
            "SELECT max(seq) FROM (SELECT seq FROM entry WHERE seq > ? AND seq <= ? ORDER BY seq"
                + " LIMIT ?)",
            from,
            upToSequence,
            limit);
    db.list(SELECT + "WHERE seq > ? AND seq <= ? AND +kind = 0", this::read, from, to).stream()
        .filter(row -> row.version().allowsEarlySweep())
        .forEach(this::expire);
    variables.set(Variable.SWEPT, Math.max(from, to));
    return to != 0;
  }

  private void expire(Row row) {
    forget(row);
    earlier.remove(row.path());
    variables.set(Variable.EXPIRED, Math.max(variables.get(Variable.EXPIRED), row.sequence()));
  }

  private void count(String path, Version version, int sign) {
    variables.add(Variable.ENTRIES, sign);
    if (!version.isTombstone() && !version.content().isDirectory()) {
      variables.add(Variable.FILES, sign);
      variables.add(Variable.EXEMPT_FILES, exempt.test(path) ? sign : 0);
      variables.add(Variable.BYTES, sign * version.content().size());
    }
  }
}
