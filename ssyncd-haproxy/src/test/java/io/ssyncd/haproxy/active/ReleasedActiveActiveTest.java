package io.ssyncd.haproxy.active;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static io.ssyncd.haproxy.peers.TestEntries.NOW_MS;
import static io.ssyncd.haproxy.peers.TestEntries.SCOPE;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.DataType;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.peers.TestEntries;
import io.ssyncd.haproxy.reconcile.StickChange;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.testkit.InMemoryReplicatedState;
import io.ssyncd.testkit.release.EarlierReleases;
import io.ssyncd.testkit.release.RecordedBytes;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * This build exchanges proposed stick-table changes and summed counters with earlier releases. The
 * samples must not change.
 */
class ReleasedActiveActiveTest {
  private static final String FILE = "active-active.txt";

  /** The offset of the sequence number in a request with counters. */
  private static final int SEQUENCE = 1 + Long.BYTES;

  private static final TableLayout STICKY = TestEntries.layout(DataType.GPT0, DataType.SERVER_KEY);
  private static final TableLayout COUNTERS =
      TestEntries.layout(DataType.HTTP_REQ_CNT, DataType.HTTP_REQ_RATE);
  private static final StickEntry BEFORE = TestEntries.entry(STICKY, NOW_MS - 1000, "web1", 1);
  private static final StickEntry AFTER = TestEntries.entry(STICKY, NOW_MS, "web2", 2);

  /** Records the baseline in the given directory, for {@code scripts/record-baseline}. */
  public static void main(String[] args) throws Exception {
    RecordedBytes.write(Path.of(args[0], FILE), encodeSamples());
  }

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void sendsTheSameBytes(String release) throws Exception {
    Map<String, Bytes> samples = encodeSamples();
    RecordedBytes.read(release, FILE)
        .forEach(
            (name, recorded) -> {
              if (name.startsWith("proposal-")) {
                assertThat(samples.get(name).toArray()).as(name).startsWith(recorded.toArray());
              } else {
                assertThat(samples.get(name)).as(name).isEqualTo(recorded);
              }
            });
  }

  /** Release 1.3.0 reads the entry, the base's age and the base, and ignores what follows. */
  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void versionsOnlyFollowWhatAnEarlierReleaseReads(String release) throws IOException {
    Map<String, Bytes> recorded = RecordedBytes.read(release, FILE);
    StickEntry before = BEFORE.withValues(BEFORE.values, new long[] {NOW_MS - 1000});
    StickEntry after = AFTER.withValues(AFTER.values, new long[] {NOW_MS});
    assertThat(StickEntryCodec.encode(after).value().toArray())
        .startsWith(recorded.get("entry").toArray());
    assertThat(new StickChange(after, before, true, NOW_MS - 1000).encode().value().toArray())
        .startsWith(recorded.get("proposal-change").toArray());

    // A missing base reads as one without a server and values.
    ByteBuffer rest =
        ByteBuffer.wrap(new StickChange(after, null, true, NOW_MS).encode().value().toArray())
            .position(recorded.get("proposal-new").length());
    assertThat(StickEntryCodec.readData(KEY, STICKY, NOW_MS, rest).isBlank()).isTrue();
  }

  @Test
  void aCountWithoutVersionsRisesAgainAfterAReset() {
    TableLayout layout = TestEntries.layout(DataType.GPC0);
    StickEntry reset = TestEntries.entry(layout, NOW_MS - 1000, "", 0);
    Bytes counted = StickEntryCodec.encode(TestEntries.entry(layout, NOW_MS, "", 1)).value();
    ByteBuffer proposal = ByteBuffer.allocate(counted.length() + Long.BYTES + 2);
    counted.writeTo(proposal);
    StickEntryCodec.writeData(Bytes.EMPTY, reset, proposal.putLong(1000));

    Mutation decision =
        decide(
            Bytes.of(proposal.array()),
            StickEntryCodec.encode(reset.withValues(reset.values, new long[] {NOW_MS - 1000})));

    assertThat(describe(decision)).isEqualTo("gpc0=1 at " + NOW_MS);
  }

  private static String describe(@Nullable Mutation put) {
    StickEntry entry = StickEntryCodec.decode(((Mutation.Put) put).session(), null);
    return entry.describeData() + " at " + entry.usedMs();
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void acceptsProposals(String release) throws IOException {
    Map<String, Bytes> recorded = RecordedBytes.read(release, FILE);
    OpaqueRecord held = StickEntryCodec.encode(BEFORE);
    String after = "server=web2 gpt0=2 at " + NOW_MS;
    assertThat(describe(decide(recorded.get("proposal-new"), null))).isEqualTo(after);
    assertThat(describe(decide(recorded.get("proposal-change"), held))).isEqualTo(after);
    assertThat(describe(decide(recorded.get("proposal-new"), held)))
        .as("a new entry yields to the record")
        .isEqualTo("server=web1 gpt0=1 at " + NOW_MS);
    assertThat(decide(Bytes.EMPTY, held)).as("an expiry").isEqualTo(new Mutation.Delete(KEY));
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void sumsCounters(String release) throws IOException {
    try (Balancer receiver = new Balancer()) {
      byte[] request = RecordedBytes.read(release, FILE).get("counters").toArray();
      assertThat(receiver.exchange.respond("lb2", request)).hasSize(Long.BYTES);
      assertThat(
              CounterSum.of(KEY, COUNTERS, receiver.store.othersEntries(KEY, NOW_MS), NOW_MS)
                  .describeDataAt(NOW_MS))
          .isEqualTo("http_req_cnt=300 http_req_rate(10000)=20");
    }
  }

  private static @Nullable Mutation decide(Bytes proposal, @Nullable OpaqueRecord held) {
    return StickChange.decide(
        new OpaqueRecord(KEY, NOW_MS, proposal), held, new InMemoryReplicatedState().table(), null);
  }

  private static Map<String, Bytes> encodeSamples() throws Exception {
    Map<String, Bytes> samples = new TreeMap<>();
    samples.put("entry", StickEntryCodec.encode(AFTER).value());
    samples.put(
        "proposal-new",
        new StickChange(AFTER, null, false, StickChange.NEVER_VOID).encode().value());
    samples.put(
        "proposal-change",
        new StickChange(AFTER, BEFORE, false, StickChange.NEVER_VOID).encode().value());
    try (Balancer sender = new Balancer()) {
      synchronized (sender.store) {
        sender.store.put(
            sender.store.define(CounterStore.SELF, SCOPE, COUNTERS),
            TestEntries.entry(COUNTERS, NOW_MS - 5, "", 300, NOW_MS - 50, 20, 0),
            1,
            NOW_MS);
      }
      sender.exchange.setPeers(sender);
      samples.put("counters-heartbeat", sender.nextRequest());
      samples.put("counters", sender.nextRequest());
    }
    try (Balancer sender = new Balancer()) {
      sender.exchange.onOwnSharesComplete();
      sender.exchange.setPeers(sender);
      Bytes request = sender.nextRequest();
      while (ByteBuffer.wrap(request.toArray()).getLong(SEQUENCE) < Integer.MAX_VALUE) {
        request = sender.nextRequest();
      }
      // The count of earlier requests is cleared, so that only the flag remains.
      samples.put(
          "counters-complete",
          Bytes.of(ByteBuffer.wrap(request.toArray()).putInt(SEQUENCE + Integer.BYTES, 0).array()));
    }
    return samples;
  }

  /** A balancer with a stopped clock, whose only peer accepts every request. */
  private static final class Balancer implements PeerEndpoints, AutoCloseable {
    private static final MapGlobs ALL = new MapGlobs(List.of("*"));

    final NodeLoop thread = MemberRuntime.system().newLoop("ssyncd-test");
    final BlockingQueue<byte[]> requests = new LinkedBlockingQueue<>();
    final HaproxyConfig config =
        new HaproxyConfig(
            UnixDomainSocketAddress.of("/unused"),
            "lb1",
            AdminAddress.of(UnixDomainSocketAddress.of("/nonexistent")),
            ALL,
            ALL,
            false,
            ALL,
            /* ignoreHealth= */ new MapGlobs(List.of()),
            Duration.ZERO,
            10,
            100,
            new HostClock(() -> NOW_MS, () -> 0),
            Connector.system());
    final CounterStore store = new CounterStore(config);
    final CounterExchange exchange =
        new CounterExchange(MemberRuntime.system(), config, store, thread, () -> {});

    /** Returns the next request, with 1 in place of the sender's random incarnation. */
    Bytes nextRequest() throws InterruptedException {
      byte[] request = requests.poll(60, TimeUnit.SECONDS);
      assertThat(request).as("the next request").isNotNull();
      return Bytes.of(ByteBuffer.wrap(request).putLong(1, 1).array());
    }

    @Override
    public void send(String member, byte[] message) {
      throw new AssertionError("unexpected one-way message");
    }

    @Override
    public CompletableFuture<byte[]> request(String member, byte[] request) {
      // Earlier releases ignore the sequence number 0, which asks for copies of shares.
      if (ByteBuffer.wrap(request).getLong(SEQUENCE) != 0) {
        requests.add(request);
      }
      return CompletableFuture.completedFuture(ByteBuffer.allocate(Long.BYTES).putLong(1).array());
    }

    @Override
    public Set<String> reachableBalancers() {
      return Set.of("lb2");
    }

    @Override
    public boolean isLeader() {
      return false;
    }

    @Override
    public String leader() {
      return "lb2";
    }

    @Override
    public void close() {
      thread.close();
    }
  }
}
