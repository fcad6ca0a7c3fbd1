package io.ssyncd.sink.recent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.node.FencedException;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.source.recent.JiffiesClock;
import io.ssyncd.source.recent.JiffiesWidth;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentAddress;
import io.ssyncd.source.recent.RecentConfig;
import io.ssyncd.source.recent.TablePolicy;
import io.ssyncd.source.start.ProxyStart;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that restored xt_recent rows are removed at their original expiry time. The stock kernel
 * module stamps a restored row with the time of the write, so the row would otherwise last too
 * long.
 */
class RecentRowExpirySchedulerTest {
  private static final long PERSISTENCE_MS = 600_000;
  private static final RecentAddress A = v4(1);
  private static final RecentAddress B = v4(2);

  private final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  private final Instant begin = Instant.now();
  private final FakeKernel kernel = new FakeKernel(XtRecentCommandFormat.STOCK);
  @TempDir private Path module;
  private volatile long elapsedMs;
  private RecentSink sink;

  @BeforeEach
  void start() throws IOException {
    Files.createDirectory(module.resolve("parameters"));
    Files.writeString(module.resolve("parameters/ip_list_tot"), "2000\n");
    kernel.capacity = 2000;
    kernel.createTable("ssyncd");
    kernel.createTable("T");
    sink = newSink("T");
  }

  @AfterEach
  void tearDown() {
    sink.close();
  }

  /** Creates a sink that has no record of existing rows, as after a daemon restart. */
  private RecentSink newSink(String tablesWithPolicy) {
    RecentConfig config =
        RecentConfig.defaults()
            .withModuleDir(module)
            .withTimerList(module.resolve("none"))
            .withScratchTable("ssyncd")
            .withPolicies(
                List.of(
                    new TablePolicy(
                        tablesWithPolicy,
                        Optional.of(Duration.ofMillis(PERSISTENCE_MS)),
                        TablePolicy.Hits.PRESENCE)));
    return new RecentSink(
        new KernelTables(
            config,
            kernel,
            JiffiesClock.of(config, kernel, JiffiesWidth.BITS_64),
            HostClock.steady(() -> begin.toEpochMilli() + elapsedMs)),
        () -> {},
        new ProvisionalRecentRows(
            new KernelTables(
                config,
                kernel,
                JiffiesClock.of(config, kernel, JiffiesWidth.BITS_64),
                HostClock.steady(() -> begin.toEpochMilli() + elapsedMs)),
            ProxyStart.Factory::none));
  }

  private static RecentAddress v4(int host) {
    return new RecentAddress(false, 0, 0x0A00_0000L + host);
  }

  /**
   * Adds an entry that expires {@code expiresAfterMs} milliseconds after the start of the test to
   * the replicated state.
   */
  private void replicateEntry(RecentAddress address, long expiresAfterMs) {
    long stamp = begin.toEpochMilli() + expiresAfterMs - PERSISTENCE_MS;
    RecentKey key = new RecentKey("T", address.toBytes());
    cluster.applyAsIfCommittedByAnotherMember(new Mutation.Put(new RecentEntry(key, 63, stamp)));
  }

  private ScopeReport write() throws Exception {
    return write(WriteOrder.Fence.NONE);
  }

  private ScopeReport write(WriteOrder.Fence fence) throws Exception {
    return sink.write(
            WriteOrder.ofOperatorRequest(cluster.table(), Set.of(Scope.table("T")), fence))
        .get(0);
  }

  private Set<RecentAddress> rowsAfterSweepAt(long ms) throws Exception {
    elapsedMs = ms;
    sink.rowExpiryScheduler().removeExpiredRows();
    return Set.copyOf(kernel.rows("T").keySet());
  }

  @Test
  void removesEntryExactlyAtOriginalExpiry() throws Exception {
    replicateEntry(A, 5000);
    replicateEntry(B, 9000);

    ScopeReport report = write();

    assertThat(report.applied()).isEqualTo(2);
    assertThat(report.notes())
        .anyMatch(note -> note.startsWith("2 entries") && note.contains(" 600 s after"));
    assertThat(sink.removalQueueStatus().depth()).isEqualTo(2);
    assertThat(rowsAfterSweepAt(4999)).containsExactlyInAnyOrder(A, B);
    assertThat(rowsAfterSweepAt(5000)).containsExactly(B);
    assertThat(sink.removalQueueStatus().depth()).isEqualTo(1);
    assertThat(rowsAfterSweepAt(9000)).isEmpty();
    assertThat(kernel.commands).contains("-10.0.0.1", "-10.0.0.2").doesNotContain("/");
  }

  @Test
  void rowKeepsOriginalExpiryTimeWhenWriteIsRepeated() throws Exception {
    replicateEntry(A, 5000);
    write();
    elapsedMs = 3000;
    assertThat(write().unchanged()).isEqualTo(1);

    assertThat(rowsAfterSweepAt(4999)).containsExactly(A);
    assertThat(rowsAfterSweepAt(5000)).isEmpty();
  }

  @Test
  void rowKeepsOriginalExpiryTimeWhenTableIsRecreated() throws Exception {
    replicateEntry(A, 5000);
    write();
    kernel.drop("T");
    elapsedMs = 1000;
    sink.rowExpiryScheduler().removeExpiredRows();
    kernel.createTable("T");
    assertThat(write().applied()).isEqualTo(1);

    assertThat(rowsAfterSweepAt(4999)).containsExactly(A);
    assertThat(rowsAfterSweepAt(5000)).isEmpty();
  }

  @Test
  void discardsScheduledRowRemovalsWhenTableIsMissing() throws Exception {
    replicateEntry(A, 5000);
    write();
    kernel.drop("T");
    elapsedMs = 5000;
    sink.rowExpiryScheduler().removeExpiredRows();

    assertThat(sink.removalQueueStatus().depth()).isZero();
    assertThat(sink.warnings()).isEmpty();
  }

  @Test
  void doesNotRemoveRowThatAPacketRefreshed() throws Exception {
    replicateEntry(A, 5000);
    replicateEntry(B, 5000);
    write();
    kernel.simulatePacket("T", A, -5);

    assertThat(rowsAfterSweepAt(5000)).containsExactly(A);
    assertThat(rowsAfterSweepAt(50_000)).containsExactly(A);
    assertThat(sink.removalQueueStatus().depth()).isZero();
  }

  @Test
  void postponesRowRemovalWhenReplicatedEntryIsRefreshed() throws Exception {
    replicateEntry(A, 5000);
    write();
    replicateEntry(A, 8000);

    assertThat(rowsAfterSweepAt(5000)).containsExactly(A);
    assertThat(rowsAfterSweepAt(8000)).isEmpty();
  }

  @Test
  void kernelRowExpiresOnTimeAfterReplicatedEntryIsDeleted() throws Exception {
    replicateEntry(A, 5000);
    write();
    cluster.applyAsIfCommittedByAnotherMember(new Mutation.Delete(new RecentKey("T", A.toBytes())));

    assertThat(rowsAfterSweepAt(4999)).containsExactly(A);
    assertThat(rowsAfterSweepAt(5000)).isEmpty();
  }

  @Test
  void rowsFromAbortedWriteStillExpire() throws Exception {
    for (int i = 0; i < StockModuleRecentWriter.CHUNK_SIZE + 10; i++) {
      replicateEntry(v4(i), 5000);
    }
    AtomicInteger fenceChecks = new AtomicInteger();

    assertThatThrownBy(() -> write(() -> fenceChecks.incrementAndGet() == 1))
        .isInstanceOf(FencedException.class);

    assertThat(kernel.rows("T")).hasSize(StockModuleRecentWriter.CHUNK_SIZE);
    assertThat(rowsAfterSweepAt(5000)).isEmpty();
  }

  @Test
  void schedulesRemovalOfRowsWrittenBeforeRestart() throws Exception {
    replicateEntry(A, 5000);
    write();
    sink.close();
    sink = newSink("T");
    kernel.simulatePacket("T", B, 0);

    assertThat(write().unchanged()).isEqualTo(1);

    assertThat(rowsAfterSweepAt(4999)).containsExactlyInAnyOrder(A, B);
    assertThat(rowsAfterSweepAt(5000)).containsExactly(B);
  }

  @Test
  void removesExpiredRowsWrittenBeforeRestart() throws Exception {
    replicateEntry(A, 5000);
    replicateEntry(B, 5000);
    write();
    kernel.simulatePacket("T", B, -5);
    sink.close();
    sink = newSink("T");
    elapsedMs = 5000;

    ScopeReport report = write();

    assertThat(kernel.rows("T")).containsOnlyKeys(B);
    assertThat(report.removed()).isEqualTo(1);
    assertThat(report.refused()).isZero();
    assertThat(report.notes()).anyMatch(note -> note.contains("have expired"));
  }

  @Test
  void keepsRowsWhenNoLifetimeIsConfiguredForTable() throws Exception {
    sink = newSink("other");
    replicateEntry(A, 5000);
    ScopeReport report = write();

    assertThat(report.notes()).noneMatch(note -> note.contains("remove"));
    assertThat(rowsAfterSweepAt(50_000)).containsExactly(A);
  }
}
