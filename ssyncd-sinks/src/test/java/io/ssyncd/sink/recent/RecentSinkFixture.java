package io.ssyncd.sink.recent;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentAddress;
import io.ssyncd.source.recent.RecentConfig;
import io.ssyncd.source.recent.TablePolicy;
import io.ssyncd.source.start.ProxyStart;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/**
 * Provides an xt_recent sink on a simulated kernel, which has the table "T" and the scratch table
 * "ssyncd".
 */
abstract class RecentSinkFixture {
  final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  final long now = System.currentTimeMillis();
  @TempDir Path module;
  FakeKernel kernel;
  KernelTables tables;
  RecentSink sink;

  @BeforeEach
  void start() throws IOException {
    Files.createDirectory(module.resolve("parameters"));
    Files.writeString(module.resolve("parameters/ip_list_tot"), "100\n");
    Files.writeString(module.resolve("parameters/ip_pkt_list_tot"), "0\n");
    setUpKernel(XtRecentCommandFormat.STOCK, List.of());
  }

  void setUpKernel(XtRecentCommandFormat supportedFormat, List<TablePolicy> policies)
      throws IOException {
    kernel = new FakeKernel(supportedFormat);
    kernel.createTable("ssyncd");
    kernel.createTable("T");
    if (supportedFormat == XtRecentCommandFormat.RESTORE) {
      Files.writeString(module.resolve("version"), "ssyncd-restore-1\n");
    }
    RecentConfig config =
        RecentConfig.defaults()
            .withModuleDir(module)
            .withTimerList(module.resolve("none"))
            .withScratchTable("ssyncd")
            .withPolicies(policies);
    tables = new KernelTables(config, kernel);
    sink =
        new RecentSink(
            tables, () -> {}, new ProvisionalRecentRows(tables, ProxyStart.Factory::none));
  }

  static RecentAddress v4(int host) {
    return new RecentAddress(false, 0, 0x0A00_0000L + host);
  }

  static RecentAddress v6(int host) {
    return new RecentAddress(true, 0xfd00L << 48, host);
  }

  RecentEntry replicateEntry(String table, RecentAddress address, long... agesMs) {
    long[] stamps = LongStream.of(agesMs).map(age -> now - age).toArray();
    RecentEntry entry = new RecentEntry(new RecentKey(table, address.toBytes()), 63, stamps);
    cluster.applyAsIfCommittedByAnotherMember(new Mutation.Put(entry));
    return entry;
  }

  List<ScopeReport> write() throws Exception {
    return write(false);
  }

  List<ScopeReport> write(boolean dryRun) throws Exception {
    tables.clock().moment();
    kernel.commands.clear();
    return sink.write(
        new WriteOrder(
            cluster.table(), Set.of(), dryRun, /* force= */ false, WriteOrder.Fence.NONE));
  }

  ScopeReport writeTableT() throws Exception {
    return write().stream().filter(r -> r.scope().name().equals("T")).findFirst().orElseThrow();
  }

  /**
   * Returns the commands written to the simulated kernel, except those that calibrate the jiffies
   * clock.
   */
  List<String> commands() {
    return kernel.commands.stream().filter(command -> !command.contains("192.0.2.1")).toList();
  }

  ScopeReport write(WriteOrder.Fence fence) throws Exception {
    return sink.write(
            WriteOrder.ofOperatorRequest(cluster.table(), Set.of(Scope.table("T")), fence))
        .get(0);
  }
}
