package io.ssyncd.bench;

import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Real xt_recent tables in a private network namespace, which benchmarks can fill to the kernel's
 * default capacity.
 */
final class XtRecentTablesFixture implements AutoCloseable {
  /** The number of entries in a full xt_recent table, which is the kernel's default limit. */
  static final int ROWS_PER_TABLE = 100;

  private final NetworkNamespace namespace;
  private final List<String> names;

  private XtRecentTablesFixture(NetworkNamespace namespace, List<String> names) {
    this.namespace = namespace;
    this.names = names;
  }

  static XtRecentTablesFixture create(int tableCount) throws IOException, InterruptedException {
    NetworkNamespace namespace = NetworkNamespace.create();
    List<String> names = IntStream.range(0, tableCount).mapToObj("T%03d"::formatted).toList();
    for (String name : names) {
      namespace.createRecentTable(name, false);
    }
    return new XtRecentTablesFixture(namespace, names);
  }

  Path directory() {
    return namespace.recentTablesDirectory();
  }

  List<String> tableNames() {
    return names;
  }

  void clear() throws IOException {
    for (String name : names) {
      Files.writeString(directory().resolve(name), "/\n", StandardOpenOption.WRITE);
    }
  }

  void fillAllTablesWithEntries(int timestampsPerEntry) throws IOException {
    for (String name : names) {
      try (FileChannel table =
          FileChannel.open(directory().resolve(name), StandardOpenOption.WRITE)) {
        for (int i = 0; i < timestampsPerEntry * ROWS_PER_TABLE; i++) {
          String command = "+10.20.0." + i % ROWS_PER_TABLE + "\n";
          table.position(0);
          int unused = table.write(ByteBuffer.wrap(command.getBytes(StandardCharsets.US_ASCII)));
        }
      }
    }
  }

  @Override
  public void close() throws IOException, InterruptedException {
    namespace.close();
  }
}
