package io.ssyncd.bench;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.BatchBuilder;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.entry.MalformedEntryException;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.session.internal.Interner;
import io.ssyncd.table.state.SessionTable;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Benchmarks the log entry codec and the replicated state ({@link SessionTable}) with 100,000
 * records, without a Raft log. The records are sessions with 32-byte keys. In the mixed variant,
 * half of the records are xt_recent entries with {@value #STAMPS} timestamps each.
 *
 * <p>The benchmarks that encode, decode or apply log entries report the time per mutation, in
 * batches of {@value #BATCH}. The digest, iteration and snapshot benchmarks report the time for all
 * records.
 */
@State(org.openjdk.jmh.annotations.Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Warmup(iterations = 3, time = 1)
@Measurement(iterations = 5, time = 1)
@Fork(1)
public class SessionTableAndCodecBenchmark {
  private static final int BATCH = 512;
  private static final int RECORDS = 100_000;
  private static final int STAMPS = 8;
  private static final int IPV4_BYTES = 4;

  /**
   * The byte offset of the sequence number in an encoded log entry. These fields precede it:
   *
   * <ul>
   *   <li>the format version (1 byte);
   *   <li>the entry type (1 byte);
   *   <li>the length of the member name (1 byte) and the name "lb1" (3 bytes);
   *   <li>the epoch, which is the log index at which the leader began to commit records (8 bytes).
   * </ul>
   */
  private static final int SEQUENCE_OFFSET = 1 + 1 + 1 + 3 + 8;

  private static final Scope FARM = Scope.farm("f1");

  /**
   * The record kinds to benchmark: only Pound sessions, or half sessions and half xt_recent
   * entries.
   */
  @Param({"http", "mixed"})
  public String kinds = "http";

  private final SplittableRandom random = new SplittableRandom(1);

  /**
   * The keys of all records. Keys that are {@value #IPV4_BYTES} bytes long are the IPv4 addresses
   * of xt_recent entries. All other keys are session keys.
   */
  private final List<Bytes> keys = new ArrayList<>();

  private final BatchBuilder builder = new BatchBuilder();
  private final Interner interner = new Interner();
  private final List<byte[]> batches = new ArrayList<>();
  private final List<Mutation> sampleMutations = new ArrayList<>();
  private final SessionTable table = new SessionTable();
  private byte[] batch = {};
  private byte[] snapshot = {};
  private long index;
  private long epoch;
  private long sequence;

  @Setup
  public void setUpReplicatedStateAndInputs() throws IOException {
    for (int i = 0; i < RECORDS; i++) {
      byte[] key = new byte[kinds.equals("mixed") && i % 2 == 1 ? IPV4_BYTES : 32];
      random.nextBytes(key);
      keys.add(Bytes.of(key));
    }
    startNewLeaderEpoch();
    for (int from = 0; from < RECORDS; from += BATCH) {
      int first = from;
      applyBatchOfPuts(i -> keys.get(Math.min(first + i, RECORDS - 1)));
    }
    for (int i = 0; i < BATCH; i++) {
      sampleMutations.add(createPutMutation(keys.get(i)));
    }
    sampleMutations.forEach(builder::add);
    batch = builder.encode("lb1", epoch, 1);
    for (int i = 0; i < 2 * RECORDS / BATCH; i++) {
      builder.clear();
      for (int j = 0; j < BATCH; j++) {
        builder.add(createPutMutation(keys.get(random.nextInt(RECORDS))));
      }
      batches.add(builder.encode("lb1", epoch, 1));
    }
    snapshot = writeSnapshot().toByteArray();
  }

  private void startNewLeaderEpoch() {
    epoch = ++index;
    sequence = 0;
    table.apply(epoch, EntryCodec.encode(new Entry.Open("lb1", new UUID(0, epoch))));
  }

  private Mutation createPutMutation(Bytes key) {
    if (key.length() == IPV4_BYTES) {
      long[] stampsMs = new long[STAMPS];
      Arrays.fill(stampsMs, random.nextLong());
      return new Mutation.Put(new RecentEntry(new RecentKey("T", key), 64, stampsMs));
    }
    Bytes address = Bytes.utf8("10.0.0." + key.at(0));
    return new Mutation.Put(
        new HttpSession(
            new HttpKey("f1", 0, key.at(1) & 3, key), key.at(0) & 7, address, random.nextLong()));
  }

  private Outcome applyBatchOfPuts(IntFunction<Bytes> keyForIndex) {
    builder.clear();
    for (int i = 0; i < BATCH; i++) {
      builder.add(createPutMutation(keyForIndex.apply(i)));
    }
    return applyLogEntryOrThrow(builder.encode("lb1", epoch, ++sequence));
  }

  private Outcome applyLogEntryOrThrow(byte[] entry) {
    Outcome outcome = table.apply(++index, entry);
    if (outcome != Outcome.APPLIED) {
      throw new IllegalStateException("a batch was not applied: " + outcome);
    }
    return outcome;
  }

  @Benchmark
  @OperationsPerInvocation(BATCH)
  public byte[] encodeLogEntry() {
    builder.clear();
    sampleMutations.forEach(builder::add);
    return builder.encode("lb1", epoch, 1);
  }

  @Benchmark
  @OperationsPerInvocation(BATCH)
  public Entry decodeLogEntry() throws MalformedEntryException {
    return EntryCodec.decode(batch, interner);
  }

  /**
   * Measures the whole path of updates to random existing records: creating the updates, encoding
   * them into a log entry, decoding the entry and applying it.
   */
  @Benchmark
  @OperationsPerInvocation(BATCH)
  public Outcome encodeAndApplySessionUpdates() {
    return applyBatchOfPuts(i -> keys.get(random.nextInt(RECORDS)));
  }

  /**
   * Measures decoding and applying a log entry that updates random existing records. The entry was
   * encoded in advance.
   */
  @Benchmark
  @OperationsPerInvocation(BATCH)
  public Outcome applyEncodedSessionUpdates() {
    byte[] entry = batches.get((int) (++sequence % batches.size()));
    ByteBuffer.wrap(entry).putLong(SEQUENCE_OFFSET, sequence);
    return applyLogEntryOrThrow(entry);
  }

  @Benchmark
  public String computeDigest() {
    return table.digest();
  }

  /**
   * Measures iterating over all sessions of the farm, as ssyncd does when it writes all sessions to
   * Pound.
   */
  @Benchmark
  public long iterateOverSessions() {
    long newest = 0;
    for (SessionRecord record : table.records(FARM)) {
      newest = Math.max(newest, record.usedMs());
    }
    return newest;
  }

  @Benchmark
  public ByteArrayOutputStream writeSnapshot() throws IOException {
    ByteArrayOutputStream to = new ByteArrayOutputStream(16 << 20);
    table.writeSnapshot(to);
    return to;
  }

  @Benchmark
  public SessionTable readSnapshot() throws IOException {
    SessionTable read = new SessionTable();
    read.readSnapshot(new ByteArrayInputStream(snapshot));
    return read;
  }
}
