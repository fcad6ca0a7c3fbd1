package io.ssyncd.source.recent;

import static org.awaitility.Awaitility.await;

import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/**
 * Sets up an xt_recent source that reads fake table files and reports changes to an in-memory
 * replicated state.
 */
abstract class RecentSourceFixture {
  static final RecentAddress A = ParsedRecentRows.v4(10, 0, 0, 1);
  static final RecentAddress B = ParsedRecentRows.v4(10, 0, 0, 2);
  static final RecentAddress C = ParsedRecentRows.v4(10, 0, 0, 3);
  static final RecentAddress SIX = new RecentAddress(true, 0xfd00L << 48, 6);

  final FakeRecentTableFiles files = new FakeRecentTableFiles();
  final FakeJiffiesReader kernel = FakeJiffiesReader.sinceBoot(250);
  final InMemoryReplicatedState intake = new InMemoryReplicatedState();
  KernelTables tables;
  RecentSource source;
  long then;

  @TempDir Path module;

  @BeforeEach
  void start() throws IOException {
    Files.createDirectory(module.resolve("parameters"));
    Files.writeString(module.resolve("parameters/ip_list_tot"), "100\n");
    RecentConfig config =
        RecentConfig.defaults()
            .withInterval(Duration.ofMillis(20))
            .withModuleDir(module)
            .withConntrack(Conntrack.OFF);
    JiffiesClock clock = new JiffiesClock(List.of(kernel), JiffiesWidth.BITS_64);
    tables = new KernelTables(config, files, clock);
    source = new RecentSource(tables);
    then = kernel.jiffies() - 250 * 60;
  }

  @AfterEach
  void stop() {
    source.stop();
  }

  static RecentKey key(RecentAddress address) {
    return new RecentKey("T", address.toBytes());
  }

  RecentEntry replicatedEntry(RecentAddress address) {
    return (RecentEntry) intake.table().get(key(address));
  }

  int replicatedCount() {
    return intake.table().counts().getOrDefault(Scope.table("T"), 0);
  }

  void startWith(String... rows) {
    files.set("T", rows);
    source.start(intake);
    await().until(() -> replicatedCount() == rows.length);
    awaitTwoPolls();
    intake.clearAcceptedMutations();
  }

  /** Waits until at least two more polls of table T have started and finished. */
  void awaitTwoPolls() {
    KernelTable table = tables.table("T");
    long now = scanCountOf(table);
    await().until(() -> scanCountOf(table) > now + 3);
  }

  static long scanCountOf(KernelTable table) {
    table.lock().lock();
    try {
      return table.scanCount;
    } finally {
      table.lock().unlock();
    }
  }
}
