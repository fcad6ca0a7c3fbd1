package io.ssyncd.haproxy.active;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static io.ssyncd.haproxy.peers.TestEntries.NOW_MS;
import static io.ssyncd.haproxy.peers.TestEntries.SCOPE;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.DataType;
import io.ssyncd.haproxy.peers.PeerEncoder;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.peers.TestEntries;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.source.nft.MapGlobs;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Removes, reboots and replaces balancers on a simulated network. */
@Tag("haproxy")
class ShareRecoveryTest {
  private static final TableLayout LAYOUT = TestEntries.layout(DataType.HTTP_REQ_CNT);
  private static final OpaqueKey OTHER_KEY = TestEntries.key("other");
  private static final int HEADER_BYTES = 1 + 2 * Long.BYTES;

  private final NodeLoop thread = MemberRuntime.system().newLoop("ssyncd-test");
  private final Map<String, Daemon> running = new ConcurrentHashMap<>();
  private final Set<String> members = ConcurrentHashMap.newKeySet();
  private final AtomicLong elapsedMs = new AtomicLong();
  private final Random random = new Random(102);
  private volatile int lossPercent;
  private int maxEntries = 100_000;

  static final class ExecutedPurges implements ShareCopies.Purges {
    volatile long index;

    @Override
    public long settledIndex() {
      return index;
    }

    @Override
    public boolean isBeingErased(OpaqueKey key) {
      return false;
    }
  }

  private final class Daemon implements PeerEndpoints {
    final String name;
    final HaproxyConfig config;
    final CounterStore store;
    final CounterExchange exchange;
    final SummedTables tables;
    final ExecutedPurges purges = new ExecutedPurges();
    final AtomicInteger listRequests = new AtomicInteger();
    final AtomicInteger pageRequests = new AtomicInteger();
    volatile boolean isRelease130;
    volatile boolean connected;
    volatile boolean startedEmpty;

    Daemon(String name) {
      this.name = name;
      MapGlobs all = new MapGlobs(List.of("*"));
      long originMs = NOW_MS + random.nextInt(3_600_000);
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
              new HostClock(() -> originMs + elapsedMs.get(), () -> elapsedMs.get() * 1_000_000),
              Connector.system());
      store = new CounterStore(config);
      exchange = new CounterExchange(MemberRuntime.system(), config, store, thread, this::write);
      exchange.setMember(name, purges);
      tables = new SummedTables(config, store, exchange, null);
      tables.define(new TableDefinition(1, SCOPE, LAYOUT));
    }

    /** Starts beside an HAProxy that has just started. */
    Daemon boot() {
      startedEmpty = true;
      return start(Duration.ZERO, /* inherited= */ false);
    }

    Daemon start(Duration haproxyUptime, boolean inherited) {
      tables.onUptime(haproxyUptime, inherited);
      connected = true;
      write();
      members.add(name);
      running.put(name, this);
      exchange.setPeers(this);
      return this;
    }

    void write() {
      boolean remains = connected;
      while (remains) {
        remains = tables.write(new PeerEncoder(), startedEmpty, /* transferComplete= */ false);
      }
    }

    Daemon count(OpaqueKey key, long requests) {
      return show(key, requests, Duration.ZERO);
    }

    Daemon show(OpaqueKey key, long requests, Duration idle) {
      long usedMs = config.nowMs() - idle.toMillis();
      tables.onEntry(
          new StickEntry(key, LAYOUT, usedMs, Bytes.EMPTY, new long[] {requests}), idle.isZero());
      return this;
    }

    /** Runs a key scan that lists only the given keys. */
    void scan(OpaqueKey... keys) {
      tables.onReadStarted();
      Arrays.stream(keys).forEach(tables::markAsSeen);
      tables.withdrawMissingEntries();
    }

    void purge(OpaqueKey key, long index) {
      purges.index = ShareCopies.Purges.UNSETTLED;
      exchange.reset(key);
      purges.index = index;
    }

    long total(OpaqueKey key) {
      synchronized (store) {
        StickEntry own = Objects.requireNonNull(store.ownShare(SCOPE)).get(key);
        return (own == null ? 0 : own.values[0])
            + store.othersEntries(key, config.nowMs()).stream().mapToLong(e -> e.values[0]).sum();
      }
    }

    boolean hasCurrentCopyOf(String owner) {
      synchronized (store) {
        return owner.equals(name) || exchange.copies.confirmedMs(owner) == config.nowMs();
      }
    }

    @Override
    public void send(String member, byte[] message) {
      throw new AssertionError("unexpected one-way message");
    }

    @Override
    public Set<String> reachableBalancers() {
      return equals(running.get(name)) ? without(running.keySet()) : Set.of();
    }

    @Override
    public Set<String> otherBalancers() {
      return without(members);
    }

    private Set<String> without(Set<String> names) {
      return names.stream().filter(each -> !each.equals(name)).collect(Collectors.toSet());
    }

    @Override
    public boolean isLeader() {
      return false;
    }

    @Override
    public @Nullable String leader() {
      return null;
    }

    @Override
    public CompletableFuture<byte[]> request(String member, byte[] request) {
      Daemon receiver = running.get(member);
      int chance = random.nextInt(100);
      if (receiver == null || !equals(running.get(name)) || chance < lossPercent / 2) {
        return CompletableFuture.failedFuture(new IOException("lost"));
      }
      byte[] response = receiver.exchange.respond(name, request);
      if (ByteBuffer.wrap(request).getLong(1 + Long.BYTES) == 0) {
        (request.length == HEADER_BYTES ? listRequests : pageRequests).incrementAndGet();
        if (isRelease130 || receiver.isRelease130) {
          response = Arrays.copyOf(response, Long.BYTES);
        }
      }
      return chance < lossPercent
          ? CompletableFuture.failedFuture(new IOException("lost"))
          : CompletableFuture.completedFuture(response);
    }
  }

  @AfterEach
  void stopThread() {
    thread.close();
  }

  private static void await(Callable<Boolean> condition) {
    Awaitility.await()
        .atMost(Duration.ofMinutes(1))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(10))
        .until(condition);
  }

  private Daemon daemon(String name) {
    return Objects.requireNonNull(running.get(name));
  }

  private void awaitTotal(OpaqueKey key, long requests) {
    await(() -> running.values().stream().allMatch(each -> each.total(key) == requests));
  }

  /** Waits until each daemon has confirmed its share to all others, and so needs no copy. */
  private void awaitConfirmations() {
    elapsedMs.incrementAndGet();
    await(
        () ->
            running.values().stream()
                .allMatch(each -> running.keySet().stream().allMatch(each::hasCurrentCopyOf)));
  }

  /** Waits until a daemon has had the chance to act on every other daemon's offers. */
  private void awaitOffers(Daemon daemon) {
    int target = daemon.listRequests.get() + 2 * (running.size() - 1);
    await(() -> daemon.listRequests.get() >= target);
  }

  /** Starts lb1, lb2 and lb3, which count 1, 20 and 300 requests. */
  private void startCluster() {
    new Daemon("lb1").boot().count(KEY, 1);
    new Daemon("lb2").boot().count(KEY, 20);
    new Daemon("lb3").boot().count(KEY, 300).count(OTHER_KEY, 7);
    awaitTotal(KEY, 321);
    awaitTotal(OTHER_KEY, 7);
    awaitConfirmations();
  }

  private void kill(String name) {
    running.remove(name);
    elapsedMs.addAndGet(4000);
  }

  private void remove(String name) {
    members.remove(name);
    kill(name);
  }

  @Test
  void replacingAllHostsResetsNoQuota() {
    lossPercent = 20;
    startCluster();
    for (int host = 1; host <= 3; host++) {
      remove("lb" + host);
      new Daemon("new" + host).boot().count(KEY, 1000);
      awaitTotal(KEY, 321 + 1000 * host);
    }
    awaitTotal(OTHER_KEY, 7);

    elapsedMs.addAndGet(TestEntries.EXPIRE_MS - 12_000);
    awaitTotal(KEY, 3000);
    await(() -> daemon("new3").store.shares(owner -> owner.startsWith("lb")).isEmpty());
  }

  @Test
  void aRestartedDaemonLearnsTheShareOfAHostThatIsDownAndThatHostStillOwnsIt() {
    startCluster();
    Daemon away = daemon("lb3");
    kill("lb3");
    kill("lb1");
    new Daemon("lb1").count(KEY, 1).start(Duration.ofHours(1), /* inherited= */ false);
    awaitTotal(KEY, 321);
    assertThat(daemon("lb2").pageRequests).as("a current copy is not fetched").hasValue(0);

    running.put("lb3", away.count(KEY, 5));
    awaitTotal(KEY, 26);
  }

  @Test
  void aRebootedHostGetsItsShareBackAlthoughItHasAlreadyCounted() {
    startCluster();
    for (int reboots = 0; reboots < 2; reboots++) {
      kill("lb3");
      new Daemon("lb3").count(KEY, 2).boot();
      awaitConfirmations();
      awaitTotal(KEY, 321);
      awaitTotal(OTHER_KEY, 7);
    }
    daemon("lb3").count(KEY, 301);
    awaitTotal(KEY, 322);
  }

  @Test
  void aReplacementWithTheOldNameGetsTheShareEvenIfItsDaemonStartsLate() {
    startCluster();
    remove("lb3");
    new Daemon("lb3").start(Duration.ofSeconds(3), /* inherited= */ false);
    awaitConfirmations();
    awaitTotal(KEY, 321);
    assertThat(daemon("lb3").tables.ownSize()).isEqualTo(2);
  }

  @Test
  void aKeyThatWasClearedWhileTheDaemonWasDownDoesNotReturn() {
    startCluster();
    kill("lb3");
    new Daemon("lb3").start(Duration.ofHours(1), /* inherited= */ false);
    awaitTotal(KEY, 21);
    awaitTotal(OTHER_KEY, 0);
  }

  @Test
  void aReloadWhileTheDaemonWasDownDoesNotHideAClear() {
    startCluster();
    kill("lb3");
    new Daemon("lb3")
        .show(OTHER_KEY, 7, Duration.ofSeconds(5))
        .start(Duration.ofSeconds(1), /* inherited= */ true);
    awaitTotal(KEY, 21);
    awaitTotal(OTHER_KEY, 7);
  }

  @Test
  void aPurgedKeyDoesNotReturnFromAMemberThatLags() {
    startCluster();
    remove("lb3");
    daemon("lb1").purge(KEY, 9);
    kill("lb1");
    Daemon added = new Daemon("lb4");
    added.purges.index = 9;
    awaitOffers(added.boot());
    assertThat(added.pageRequests).hasValue(0);

    daemon("lb2").purge(KEY, 9);
    awaitTotal(OTHER_KEY, 7);
    awaitTotal(KEY, 0);
  }

  @Test
  void aPurgeOvertakesAPageThatWaitsForHaproxy() {
    startCluster();
    kill("lb3");
    Daemon rebooted = new Daemon("lb3");
    synchronized (rebooted.store) {
      rebooted.boot().connected = false;
    }
    await(() -> rebooted.pageRequests.get() > 0);
    running.values().forEach(each -> each.purge(KEY, 9));
    rebooted.connected = true;
    awaitTotal(OTHER_KEY, 7);
    awaitConfirmations();
    awaitTotal(KEY, 0);
  }

  @Test
  void clearTableOnEveryBalancerAlsoEndsTheCountOfARemovedOne() {
    startCluster();
    remove("lb3");
    awaitOffers(daemon("lb1"));
    daemon("lb1").scan();
    awaitTotal(KEY, 320);
    daemon("lb2").scan();
    awaitTotal(KEY, 0);

    new Daemon("lb4").boot();
    awaitTotal(OTHER_KEY, 7);
    awaitTotal(KEY, 0);
  }

  @Test
  void largeSharesArriveDespiteLostMessages() {
    startCluster();
    List<OpaqueKey> keys =
        IntStream.range(0, 10_000).mapToObj(i -> TestEntries.key("client" + i)).toList();
    keys.forEach(key -> daemon("lb2").count(key, 2));
    keys.forEach(key -> daemon("lb3").count(key, 3));
    int entries = 4 + 2 * keys.size();
    await(() -> daemon("lb1").store.size() == entries);
    lossPercent = 30;
    remove("lb2");
    kill("lb3");
    Daemon rebooted = new Daemon("lb3").boot();
    await(() -> rebooted.store.size() == entries);
    assertThat(keys).allMatch(key -> rebooted.total(key) == 5);
  }

  @Test
  void fetchedEntriesStayWithinTheLimitOfTheStore() {
    startCluster();
    remove("lb3");
    remove("lb2");
    maxEntries = 1;
    Daemon added = new Daemon("lb4").boot();
    await(added.store::hasOverflowed);
    assertThat(added.store.size()).isEqualTo(added.config.maxMirroredEntries());
  }

  @Test
  void theSharesOfRelease130OutliveItAndItReceivesARecoveredShare() {
    for (String name : List.of("old1", "old2")) {
      Daemon old = new Daemon(name);
      old.isRelease130 = true;
      old.boot().count(KEY, 10);
    }
    new Daemon("lb1").boot().count(KEY, 1);
    new Daemon("lb2").boot().count(KEY, 300);
    awaitTotal(KEY, 321);
    remove("old1");
    kill("lb2");
    new Daemon("lb2").count(KEY, 2).boot();
    awaitTotal(KEY, 321);
  }

  @Test
  void aMalformedRequestForAPageIsRefused() {
    byte[] request = ByteBuffer.allocate(HEADER_BYTES + 1).put((byte) 1).putLong(1).array();
    assertThat(new Daemon("lb1").exchange.respond("lb2", request)).isEmpty();
  }
}
