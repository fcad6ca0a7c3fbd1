package io.ssyncd.haproxy.active;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static io.ssyncd.haproxy.peers.TestEntries.NOW_MS;
import static io.ssyncd.haproxy.peers.TestEntries.PERIOD_MS;
import static io.ssyncd.haproxy.peers.TestEntries.SCOPE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;
import static org.awaitility.Awaitility.await;

import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.DataType;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.peers.TestEntries;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.MapGlobs;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Exchanges and sums counters over a simulated network. */
@Tag("haproxy")
class CounterExchangeTest {
  private static final TableLayout LAYOUT =
      TestEntries.layout(DataType.GPT0, DataType.HTTP_REQ_CNT, DataType.HTTP_REQ_RATE);

  private final NodeLoop thread = MemberRuntime.system().newLoop("ssyncd-test");
  private final Map<String, Member> members = new ConcurrentHashMap<>();
  private final long seed = Long.getLong("ssyncd.seed", 54);
  private final Random random = new Random(seed);
  private final AtomicLong elapsedMs = new AtomicLong();
  private volatile int lossPercent;

  private final class Member implements PeerEndpoints {
    final String name;
    final HaproxyConfig config;
    final CounterStore store;
    final CounterExchange exchange;

    Member(String name, long clockOffsetMs, int maxEntries) {
      this.name = name;
      MapGlobs all = new MapGlobs(List.of("*"));
      HostClock clock =
          new HostClock(
              () -> NOW_MS + clockOffsetMs + elapsedMs.get(), () -> elapsedMs.get() * 1_000_000);
      config =
          new HaproxyConfig(
              UnixDomainSocketAddress.of("/unused"),
              name,
              AdminAddress.of(UnixDomainSocketAddress.of("/nonexistent")),
              all,
              all,
              false,
              all,
              /* ignoreHealth= */ new MapGlobs(List.of()),
              Duration.ZERO,
              10,
              maxEntries,
              clock,
              Connector.system());
      store = new CounterStore(config);
      exchange = new CounterExchange(MemberRuntime.system(), config, store, thread, () -> {});
      exchange.setMember(name, new ShareRecoveryTest.ExecutedPurges());
      members.put(name, this);
      exchange.setPeers(this);
    }

    void count(OpaqueKey key, long requests) {
      long nowMs = config.nowMs();
      synchronized (store) {
        StickEntry entry =
            new StickEntry(
                key, LAYOUT, nowMs, Bytes.EMPTY, new long[] {9, requests, nowMs, requests, 0});
        store.put(store.define(CounterStore.SELF, key.scope(), LAYOUT), entry, 1, nowMs);
        exchange.onOwnSharesComplete();
        exchange.onOwnChange(key, /* repeatedUse= */ false);
      }
    }

    String sum(OpaqueKey key) {
      long nowMs = config.nowMs();
      return CounterSum.of(key, LAYOUT, store.othersEntries(key, nowMs), nowMs)
          .describeDataAt(nowMs);
    }

    @Override
    public Set<String> reachableBalancers() {
      return members.keySet().stream()
          .filter(each -> !each.equals(name))
          .collect(Collectors.toSet());
    }

    @Override
    public boolean isLeader() {
      return false;
    }

    @Override
    public String leader() {
      return null;
    }

    @Override
    public void send(String member, byte[] message) {
      throw new AssertionError("unexpected one-way message");
    }

    @Override
    public CompletableFuture<byte[]> request(String member, byte[] request) {
      int chance = random.nextInt(100);
      byte[] response =
          chance < lossPercent / 2 ? null : members.get(member).exchange.respond(name, request);
      return chance < lossPercent
          ? CompletableFuture.failedFuture(new IOException("lost"))
          : CompletableFuture.completedFuture(response);
    }
  }

  @AfterEach
  void stopThread() {
    thread.close();
    System.out.println("CounterExchangeTest seed " + seed);
  }

  private static void awaitSum(Member member, OpaqueKey key, long count, long rate) {
    String expected = "gpt0=0 http_req_cnt=" + count + " http_req_rate(10000)=" + rate;
    await()
        .pollInterval(Duration.ofMillis(10))
        .untilAsserted(() -> assertThat(member.sum(key)).isEqualTo(expected));
  }

  @Test
  void aTableThatFillsTheStoreLeavesRoomForAnother() {
    Member member = new Member("lb1", 0, 50);
    Scope logins = new Scope(SCOPE.kind(), "logins");
    member.store.define(CounterStore.SELF, logins, LAYOUT);
    for (int i = 0; i < 200; i++) {
      member.count(new OpaqueKey(SCOPE, Bytes.utf8("bot" + i)), 1);
    }
    assertThat(member.store.size()).isEqualTo(100);

    member.count(new OpaqueKey(logins, Bytes.utf8("client")), 1);
    assertThat(member.store.ownShare(logins).size()).isOne();
  }

  @Test
  void lostRequestsRestartsAndClockOffsetsNeverCountTwice() {
    lossPercent = 30;
    Member first = new Member("lb1", 0, 100);
    new Member("lb2", 3_600_000, 100).count(KEY, 20);
    new Member("lb3", -3_600_000, 100).count(KEY, 300);
    first.count(KEY, 1);
    awaitSum(first, KEY, 320, 320);
    members.get("lb3").count(KEY, 400);
    awaitSum(first, KEY, 420, 420);
    awaitSum(members.get("lb2"), KEY, 401, 401);

    Member restarted = new Member("lb1", 0, 100);
    awaitSum(restarted, KEY, 420, 420);
    elapsedMs.addAndGet(PERIOD_MS * 3 / 2);
    awaitSum(restarted, KEY, 420, 210);
    elapsedMs.addAndGet(TestEntries.EXPIRE_MS);
    await().until(() -> restarted.store.size() == 0);
  }

  @Test
  void aFullSendQueueLosesNoKey() {
    Member sender = new Member("lb1", 0, 1_000_000);
    Member receiver = new Member("lb2", 0, 1_000_000);
    sender.count(KEY, 1);
    awaitSum(receiver, KEY, 1, 1);
    int keys = KeyQueue.MAX_KEYS + 1000;
    synchronized (sender.store) {
      for (int i = 0; i < keys; i++) {
        sender.count(TestEntries.key("flood" + i), 2);
      }
    }
    await().until(() -> receiver.store.size() == keys + 1);
    assertThat(sender.exchange.queues().get(0).overflows()).isEqualTo(1);
  }

  @Test
  void aResetOfMoreKeysThanAQueueHoldsReachesEverySum() {
    Member sender = new Member("lb1", 0, 1_000_000);
    Member receiver = new Member("lb2", 0, 1_000_000);
    List<OpaqueKey> keys =
        IntStream.range(0, 2 * KeyQueue.MAX_KEYS + 1000)
            .mapToObj(i -> TestEntries.key("client" + i))
            .toList();
    keys.forEach(key -> sender.count(key, 2));
    await().atMost(Duration.ofMinutes(1)).until(() -> receiver.store.size() == keys.size());
    assertThat(drainSums(receiver)).isEqualTo(keys.size());

    lossPercent = 5;
    synchronized (sender.store) {
      keys.forEach(sender.exchange::reset);
    }

    await().atMost(Duration.ofMinutes(1)).until(() -> receiver.store.size() == 0);
    assertThat(drainSums(receiver)).isEqualTo(keys.size());
  }

  private static long drainSums(Member member) {
    synchronized (member.store) {
      return Stream.generate(member.store.changedSums::poll)
          .takeWhile(Objects::nonNull)
          .distinct()
          .count();
    }
  }

  @Test
  void aBusyKeyOvertakesAFlood() {
    KeyQueue queue = new KeyQueue(List::of, 10);
    queue.add(TestEntries.key("flood"));
    queue.add(KEY);
    queue.add(KEY, /* repeatedUse= */ true);
    assertThat(List.of(queue.poll(), queue.poll())).containsExactly(KEY, TestEntries.key("flood"));
    assertThat(queue.isEmpty()).isTrue();
  }

  @Test
  void aFullStoreRefusesNewKeysButKeepsSummingTheOthers() {
    Member sender = new Member("lb1", 0, 100);
    Member receiver = new Member("lb2", 0, 1);
    sender.count(KEY, 1);
    awaitSum(receiver, KEY, 1, 1);
    sender.count(TestEntries.key("second"), 1);
    sender.count(TestEntries.key("third"), 1);
    sender.count(KEY, 5);
    awaitSum(receiver, KEY, 5, 5);
    assertThat(receiver.store.size()).isEqualTo(2);
    assertThat(receiver.store.hasOverflowed()).isTrue();
  }

  @Test
  void aTruncatedRequestIsRefused() {
    byte[] request = {CounterExchange.REQUEST_TYPE, 1, 2, 3};
    assertThat(new Member("lb1", 0, 1).exchange.respond("lb2", request)).isEmpty();
  }

  @Test
  void theSumOfRatesInDifferentPhasesHoldsUntilTheNextPeriod() {
    TableLayout.Field rate = LAYOUT.field(DataType.HTTP_REQ_RATE);
    for (int round = 0; round < 2000; round++) {
      List<StickEntry> shares = new ArrayList<>();
      for (int i = random.nextInt(6); i >= 0; i--) {
        long startMs = NOW_MS - random.nextInt(3 * PERIOD_MS);
        shares.add(
            TestEntries.entry(
                LAYOUT, NOW_MS, "", 0, 0, startMs, random.nextInt(200), random.nextInt(200)));
      }
      StickEntry sum = CounterSum.of(KEY, LAYOUT, shares, NOW_MS);
      long endMs =
          shares.stream()
              .mapToLong(each -> CounterSum.nextPeriodMs(each, NOW_MS))
              .reduce(NOW_MS + PERIOD_MS, Math::min);
      long timeMs = NOW_MS + random.nextLong(endMs - NOW_MS);
      long exact =
          shares.stream().mapToLong(each -> each.rateAt(timeMs, rate, rate.offset())).sum();
      // Each share's own reading is rounded.
      assertThat(sum.rateAt(timeMs, rate, rate.offset())).isCloseTo(exact, within(3L));
    }
  }

  @Test
  void aSumStopsAtTheLimitOfHaproxysCounter() {
    StickEntry large = TestEntries.entry(LAYOUT, NOW_MS, "", 0, 0xF000_0000L, 0, 0, 0);
    assertThat(CounterSum.of(KEY, LAYOUT, List.of(large, large), NOW_MS).describeData())
        .contains("http_req_cnt=4294967295");
  }
}
