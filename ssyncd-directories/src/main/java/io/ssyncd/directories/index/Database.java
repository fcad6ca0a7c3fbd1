package io.ssyncd.directories.index;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.merge.Version;
import io.ssyncd.log.io.DataEncoder;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;
import org.sqlite.SQLiteConfig;

/**
 * A connection to an SQLite file, with a transaction that is always open. Strings are raw, and are
 * stored as blobs, so that they sort by their bytes. Not thread-safe.
 */
final class Database implements AutoCloseable {
  /** The cache holds the pages that one batch changes. The kernel caches the rest of the file. */
  private static final int CACHE_KIB = 4 * 1024;

  private static final int WAL_LIMIT_BYTES = 32 << 20;

  private final Connection connection;
  private final Map<String, PreparedStatement> statements = new HashMap<>();
  private long changeCount;
  private long committedChangeCount;

  /** Converts the current row of a result. */
  interface RowReader<T> {
    T read(ResultSet row) throws SQLException, IOException;
  }

  Database(Path file) {
    SQLiteConfig config = new SQLiteConfig();
    config.setLockingMode(SQLiteConfig.LockingMode.EXCLUSIVE);
    config.setSynchronous(SQLiteConfig.SynchronousMode.FULL);
    config.setCacheSize(-CACHE_KIB);
    config.setJournalSizeLimit(WAL_LIMIT_BYTES);
    config.setGetGeneratedKeys(false);
    try {
      connection = config.createConnection("jdbc:sqlite:" + file.toUri());
    } catch (SQLException e) {
      throw new IndexException(e);
    }
    try (Statement statement = connection.createStatement()) {
      statement.execute("PRAGMA journal_mode = WAL");
      connection.setAutoCommit(false);
    } catch (SQLException e) {
      close();
      throw new IndexException(e);
    }
  }

  /** Defines an SQL function of the columns {@code parent}, {@code name} and {@code version}. */
  void definePredicate(String name, BiPredicate<String, Version> predicate) {
    try {
      org.sqlite.Function.create(
          connection,
          name,
          new org.sqlite.Function() {
            @Override
            protected void xFunc() throws SQLException {
              try {
                String path = RawPaths.child(raw(value_blob(0)), raw(value_blob(1)));
                DataInputStream value =
                    new DataInputStream(new ByteArrayInputStream(value_blob(2)));
                result(predicate.test(path, Version.readColumn(value)) ? 1 : 0);
              } catch (IOException e) {
                throw new SQLException(e);
              }
            }
          });
    } catch (SQLException e) {
      throw new IndexException(e);
    }
  }

  /** Runs a statement, and returns the number of rows that it changed. */
  int update(String sql, @Nullable Object... values) {
    try {
      int rows = bind(sql, values).executeUpdate();
      changeCount += rows;
      return rows;
    } catch (SQLException e) {
      throw new IndexException(e);
    }
  }

  <T> List<T> list(String sql, RowReader<T> reader, @Nullable Object... values) {
    try (ResultSet result = bind(sql, values).executeQuery()) {
      List<T> rows = new ArrayList<>();
      while (result.next()) {
        rows.add(reader.read(result));
      }
      return rows;
    } catch (SQLException | IOException e) {
      throw new IndexException(e);
    }
  }

  <T> @Nullable T find(String sql, RowReader<T> reader, @Nullable Object... values) {
    List<T> rows = list(sql, reader, values);
    return rows.isEmpty() ? null : rows.get(0);
  }

  /** Returns the first column of the first row, or 0 if that is absent or NULL. */
  long number(String sql, @Nullable Object... values) {
    return Objects.requireNonNullElse(find(sql, row -> row.getLong(1), values), 0L);
  }

  private PreparedStatement bind(String sql, @Nullable Object[] values) throws SQLException {
    PreparedStatement statement = statements.get(sql);
    if (statement == null) {
      statement = connection.prepareStatement(sql);
      statements.put(sql, statement);
    }
    for (int i = 0; i < values.length; i++) {
      Object value = values[i];
      if (value instanceof String raw) {
        value = RawPaths.bytes(raw);
      } else if (value instanceof Content content) {
        value = DataEncoder.encode(content::writeTo);
      } else if (value instanceof Enum<?> constant) {
        value = ordinal(constant);
      }
      statement.setObject(i + 1, value);
    }
    return statement;
  }

  @SuppressWarnings("EnumOrdinal") // The stored enums document that their order is fixed.
  private static int ordinal(Enum<?> constant) {
    return constant.ordinal();
  }

  static String raw(ResultSet row, int column) throws SQLException {
    return raw(row.getBytes(column));
  }

  private static String raw(byte @Nullable [] bytes) {
    return bytes == null ? "" : RawPaths.of(bytes);
  }

  /** Reads a path from a column of parents and the following column of names. */
  static String path(ResultSet row, int column) throws SQLException {
    return RawPaths.child(raw(row, column), raw(row, column + 1));
  }

  static @Nullable Content content(ResultSet row, int column) throws SQLException, IOException {
    byte[] bytes = row.getBytes(column);
    return bytes == null
        ? null
        : Content.readFrom(new DataInputStream(new ByteArrayInputStream(bytes)));
  }

  boolean hasChanges() {
    return changeCount != committedChangeCount;
  }

  long changeCount() {
    return changeCount;
  }

  void commit() {
    try {
      connection.commit();
      committedChangeCount = changeCount;
    } catch (SQLException e) {
      throw new IndexException(e);
    }
  }

  /** Discards uncommitted changes. */
  @Override
  public void close() {
    try {
      connection.close();
    } catch (SQLException e) {
      throw new IndexException(e);
    }
  }
}
