package io.ssyncd.bench;

import io.ssyncd.source.recent.JiffiesWidth;
import io.ssyncd.source.recent.MalformedRow;
import io.ssyncd.source.recent.RecentTableParser;
import io.ssyncd.source.recent.RowHandler;
import io.ssyncd.source.recent.RowView;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Measures how many xt_recent rows per second the parser reads from a full table of default size.
 * As in the daemon, each table gets a new parser, and the text arrives in chunks of up to 4 KB.
 */
@State(Scope.Thread)
@BenchmarkMode(Mode.Throughput)
@OutputTimeUnit(TimeUnit.SECONDS)
@Warmup(iterations = 3, time = 1)
@Measurement(iterations = 5, time = 1)
@Fork(1)
public class ParserBenchmark {
  /** The kernel's default capacity of an xt_recent table. */
  static final int ROWS = 100;

  private static final int CHUNK_BYTES = 4096;

  /**
   * The value of the kernel's tick counter (jiffies) on which the generated timestamps are based.
   * It corresponds to an uptime of six days at 250 Hz.
   */
  private static final long JIFFIES = 4_424_667_296L;

  /** The number of packet timestamps in each row. */
  @Param({"1", "8", "20"})
  public int stamps;

  /** The IP version of the addresses in the generated xt_recent rows. */
  @Param({"ipv4", "ipv6"})
  public String family = "ipv4";

  private final List<byte[]> chunks = new ArrayList<>();
  private final ChecksumRowHandler sum = new ChecksumRowHandler();

  @Setup
  public void generateXtRecentTableText() {
    StringBuilder piece = new StringBuilder();
    for (int i = 0; i < ROWS; i++) {
      String row = formatXtRecentRow(i);
      if (piece.length() + row.length() > CHUNK_BYTES) {
        chunks.add(piece.toString().getBytes(StandardCharsets.US_ASCII));
        piece.setLength(0);
      }
      piece.append(row);
    }
    chunks.add(piece.toString().getBytes(StandardCharsets.US_ASCII));
  }

  private String formatXtRecentRow(int rowIndex) {
    String address =
        family.equals("ipv6")
            ? "2001:0db8:0000:0000:0000:0000:0000:%04x".formatted(rowIndex)
            : "203.0.113." + rowIndex;
    long last = JIFFIES + rowIndex + 250L * (stamps - 1);
    StringBuilder row = new StringBuilder("src=" + address + " ttl: 64 last_seen: " + last);
    row.append(" oldest_pkt: ").append(stamps);
    for (int s = 0; s < stamps; s++) {
      row.append(s == 0 ? " " : ", ").append(JIFFIES + rowIndex + 250L * s);
    }
    return row.append('\n').toString();
  }

  @Benchmark
  @OperationsPerInvocation(ROWS)
  public long parse() {
    RecentTableParser parser = new RecentTableParser("T", JiffiesWidth.BITS_64, sum);
    for (byte[] piece : chunks) {
      parser.feed(piece, 0, piece.length);
    }
    parser.end();
    return sum.seen;
  }

  private static final class ChecksumRowHandler implements RowHandler {
    long seen;

    @Override
    public void row(RowView row) {
      seen += row.address().low() + row.lastSeen();
    }

    @Override
    public void malformed(MalformedRow row) {
      throw new IllegalStateException(row.toString());
    }
  }
}
