package io.ssyncd.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.FencedException;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.sink.recent.RecentEndpoint;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentConfig;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.DoubleStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures how many xt_recent entries per second a new leader writes to the kernel, including the
 * initial table scan, the planning of the writes and their verification. Each entry gets one
 * timestamp that is newer than the existing ones.
 */
public final class XtRecentWriteBenchmark {
  private static final int TABLES = 100;

  /** The number of unmeasured rounds that let the JIT compiler finish. */
  private static final int WARM_UP_ROUNDS = 20;

  private static final int ROUNDS = 20;

  /**
   * The size of the kernel's timestamp ring buffer for each entry. The default of 20 timestamps is
   * rounded up to 32 slots.
   */
  private static final int TIMESTAMP_RING_SIZE = 32;

  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();
  private static final Logger log = LoggerFactory.getLogger(XtRecentWriteBenchmark.class);

  private final RecentEndpoint endpoint;
  private final List<String> names;
  private final int rows;
  private InMemoryReplicatedState cluster = new InMemoryReplicatedState();

  private XtRecentWriteBenchmark(Path directory, List<String> names, int rows) {
    RecentConfig config = RecentConfig.defaults().withProcDir(directory).withTables(names);
    this.endpoint = new RecentEndpoint(new KernelTables(config));
    this.names = names;
    this.rows = rows;
  }

  /** Measures writes to 100 real xt_recent tables in a private network namespace. */
  static void run(ObjectNode out) throws IOException, InterruptedException {
    try (XtRecentTablesFixture tables = XtRecentTablesFixture.create(TABLES)) {
      XtRecentWriteBenchmark rates =
          new XtRecentWriteBenchmark(
              tables.directory(), tables.tableNames(), XtRecentTablesFixture.ROWS_PER_TABLE);
      out.put("tables", TABLES).put("rowsEach", XtRecentTablesFixture.ROWS_PER_TABLE);
      for (int i = 0; i < WARM_UP_ROUNDS; i++) {
        tables.clear();
        WriteThroughput unused = rates.measureKernelWriteRate();
        unused = rates.measureKernelWriteRate();
      }
      List<WriteThroughput> empty = new ArrayList<>();
      List<WriteThroughput> fresh = new ArrayList<>();
      for (int i = 0; i < ROUNDS; i++) {
        tables.clear();
        empty.add(rates.measureKernelWriteRate());
        fresh.add(rates.measureKernelWriteRate());
      }
      for (int i = 2; i < TIMESTAMP_RING_SIZE; i++) {
        WriteThroughput unused = rates.measureKernelWriteRate();
      }
      List<WriteThroughput> full = new ArrayList<>();
      for (int i = 0; i < ROUNDS; i++) {
        full.add(rates.measureKernelWriteRate());
      }
      WriteThroughput.writeMediansToJson(empty, out.putObject("intoEmptyTables"));
      WriteThroughput.writeMediansToJson(fresh, out.putObject("rewritesOfFullTables"));
      WriteThroughput.writeMediansToJson(full, out.putObject("rewritesOfFullTablesWithFullRings"));
      rates.endpoint.close();
    }
  }

  /**
   * Measures writes to one existing xt_recent table of any size, and prints the results as JSON.
   *
   * @param args the directory of the tables, the table's name, the number of entries and the number
   *     of rounds
   */
  public static void main(String[] args) throws IOException, InterruptedException {
    ObjectMapper json = new ObjectMapper();
    ObjectNode out = json.createObjectNode();
    int entries = Integer.parseInt(args[2]);
    XtRecentWriteBenchmark rates =
        new XtRecentWriteBenchmark(Path.of(args[0]), List.of(args[1]), entries);
    out.put("entries", entries);
    for (int i = 0; i < Integer.parseInt(args[3]); i++) {
      ObjectNode round = out.withArray("rounds").addObject();
      WriteThroughput rate = rates.measureKernelWriteRate();
      round.put("entriesPerSecond", Math.round(rate.entriesPerSecond()));
      long start = System.nanoTime();
      int read =
          new KernelTables(RecentConfig.defaults().withProcDir(Path.of(args[0])))
              .read(args[1])
              .size();
      round.put("rowsRead", read).put("readMs", (System.nanoTime() - start) / 1_000_000);
    }
    System.out.println(json.writerWithDefaultPrettyPrinter().writeValueAsString(out));
    rates.endpoint.close();
  }

  /**
   * Writes every entry to the kernel with the current time as its timestamp, and returns the write
   * rate.
   */
  private WriteThroughput measureKernelWriteRate() throws IOException, InterruptedException {
    // Sleep so that this round's timestamps count as newer than those of the previous round. A very
    // small increase would not count, because timestamps are rounded to kernel ticks and compared
    // with a tolerance.
    TimeUnit.MILLISECONDS.sleep(25);
    cluster = new InMemoryReplicatedState();
    long now = System.currentTimeMillis();
    for (String name : names) {
      List<Mutation> seen = new ArrayList<>();
      for (int i = 0; i < rows; i++) {
        byte[] address = ByteBuffer.allocate(4).putInt((10 << 24) + (20 << 16) + i).array();
        seen.add(
            new Mutation.Put(new RecentEntry(new RecentKey(name, Bytes.of(address)), 64, now)));
      }
      seen.forEach(cluster::applyAsIfCommittedByAnotherMember);
    }
    WriteOrder order = WriteOrder.ofStandbySync(cluster.table(), Set.of(), WriteOrder.Fence.NONE);
    long start = System.nanoTime();
    long cpu = THREADS.getCurrentThreadCpuTime();
    List<ScopeReport> reports;
    try {
      reports = endpoint.sink().write(order);
    } catch (FencedException e) {
      throw new IllegalStateException(e);
    }
    double took = (System.nanoTime() - start) / 1e9;
    double spent = (THREADS.getCurrentThreadCpuTime() - cpu) / 1e9;
    long applied = reports.stream().mapToLong(ScopeReport::applied).sum();
    if (applied != (long) rows * names.size()) {
      log.warn("{} of {} entries were written: {}", applied, rows * names.size(), reports.get(0));
    }
    return new WriteThroughput(applied / took, applied / spent);
  }

  /**
   * The throughput of one round of writing all xt_recent entries to the kernel.
   *
   * @param entriesPerSecond entries per second of wall-clock time
   * @param entriesPerCpuSecond entries per second of CPU time, which equals the wall-clock rate on
   *     an idle machine
   */
  private record WriteThroughput(double entriesPerSecond, double entriesPerCpuSecond) {
    static void writeMediansToJson(List<WriteThroughput> roundResults, ObjectNode out) {
      out.put(
          "entriesPerSecond",
          median(roundResults.stream().mapToDouble(WriteThroughput::entriesPerSecond)));
      out.put(
          "entriesPerProcessorSecond",
          median(roundResults.stream().mapToDouble(WriteThroughput::entriesPerCpuSecond)));
    }

    private static long median(DoubleStream rates) {
      double[] sorted = rates.sorted().toArray();
      return Math.round(sorted[sorted.length / 2]);
    }
  }
}
