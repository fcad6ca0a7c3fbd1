package io.ssyncd.system.haproxy;

import static io.ssyncd.testkit.HaproxyProcess.cookies;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.MemoryLimit;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Floods one stick table with distinct cookies, while the kernel limits each daemon to 384 MB.
 * {@code -Dssyncd.size=102400 -Dssyncd.cookies=5000000} runs the first test at full size.
 */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class FloodTest {
  private static final int SIZE = Integer.getInteger("ssyncd.size", 20_000);
  private static final int COOKIES = Integer.getInteger("ssyncd.cookies", 6 * SIZE);
  private static final long MEMORY_BYTES = 384_000_000;
  private static final Pattern ENTRY = Pattern.compile(" key=(\\S+) .* server_key=(?!-)");

  @TempDir Path dir;
  private final List<MemoryLimit> limits = new ArrayList<>();
  private HaproxyCluster cluster;

  @BeforeEach
  void requireHaproxyAndRoot() {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "A memory limit needs root");
  }

  @AfterEach
  void stop() throws IOException {
    if (cluster != null) {
      cluster.close();
    }
    for (MemoryLimit limit : limits) {
      limit.close();
    }
  }

  private static String sections(String size) {
    return "backend bans\n  stick-table type ip size 100k expire 30m peers ssyncd store gpt0\n"
        + HaproxyProcess.stickyBackend("type string len 64 expire 30m " + size, "a", "b", "c");
  }

  private void configure(String mode, String size, String... settings) throws IOException {
    List<Host> hosts = new ArrayList<>();
    for (Host loopback : Host.createLoopbackHosts(3)) {
      MemoryLimit limit = new MemoryLimit(MEMORY_BYTES);
      limits.add(limit);
      hosts.add(limit.host(loopback.address()));
    }
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .onHosts(hosts)
            // The flood takes all CPUs of a small host.
            .electionTimeout(Duration.ofSeconds(3))
            .addConfigLine("haproxy.mode = " + mode);
    List.of(settings).forEach(spec::addConfigLine);
    cluster = new HaproxyCluster(spec, sections(size));
  }

  private static void eventually(ThrowingRunnable assertion) {
    Awaitility.await()
        .atMost(DaemonCluster.TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(20))
        .untilAsserted(assertion);
  }

  private static int records(TestClusterMember member) {
    return Integer.parseInt(
        member.runCtl("count", "haproxy", "shop").stdout().replace("# shop:", "").strip());
  }

  private static Set<String> keys(HaproxyProcess haproxy) throws IOException {
    return ENTRY
        .matcher(haproxy.command("show table shop"))
        .results()
        .map(entry -> entry.group(1))
        .collect(Collectors.toSet());
  }

  private void awaitEverywhere(List<String> clients) {
    for (HaproxyProcess haproxy : cluster.proxies()) {
      eventually(() -> assertThat(keys(haproxy).containsAll(clients)).isTrue());
    }
  }

  /** Returns how many milliseconds a new ban needed to reach all balancers. */
  private long ban(HaproxyProcess origin, int number) throws IOException {
    String key = "bans key 10.0.%d.%d".formatted(number / 256, number % 256);
    long start = System.nanoTime();
    origin.command("set table " + key + " data.gpt0 1");
    for (HaproxyProcess haproxy : cluster.proxies()) {
      eventually(() -> assertThat(haproxy.command("show table " + key)).contains("gpt0=1"));
    }
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start);
  }

  /**
   * The established clients return before new keys have replaced half of the table, so plain peers
   * would move none of them.
   */
  @ParameterizedTest
  @ValueSource(strings = {"active-active", "active-standby"})
  @Timeout(1800)
  void aFloodHarmsNeitherBansNorEstablishedClients(String mode) throws IOException {
    configure(mode, "size " + SIZE);
    TestClusterMember leader = cluster.start();
    List<TestClusterMember> followers = cluster.daemons().followers();
    boolean allServe = mode.equals("active-active");
    HaproxyProcess flooded = cluster.haproxy(allServe ? followers.get(0) : leader);
    HaproxyProcess other = cluster.haproxy(followers.get(1));
    List<String> established = cookies(0, 100);
    List<String> servers = flooded.visit(established);
    awaitEverywhere(established);

    long start = System.nanoTime();
    List<Long> banMs = new ArrayList<>();
    int step = SIZE / 4;
    for (int round = 0; round * step < COOKIES; round++) {
      flooded.visitPipelined(cookies(1000 + round * step, 1000 + (round + 1) * step));
      // The other balancer sees no request until the table has been replaced twice.
      if (round % 9 == 8 && allServe) {
        assertThat(other.visit(established)).as("round %d", round).isEqualTo(servers);
      } else if (round % 9 == 8) {
        for (String client : established) {
          assertThat(other.command("show table shop key " + client)).contains("server_key=");
        }
      }
      assertThat(flooded.visit(established)).as("round %d", round).isEqualTo(servers);
      banMs.add(ban(flooded, round));
    }
    banMs.sort(null);
    System.out.printf(
        "%s: %d cookies in %d s; a ban took %d ms in the median, and at most %d ms%n",
        mode,
        COOKIES,
        TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start),
        banMs.get(banMs.size() / 2),
        banMs.get(banMs.size() - 1));

    assertThat(cluster.awaitHealthy()).isSameAs(leader);
    assertThat(records(leader)).isBetween(SIZE * 9 / 10, SIZE);
    assertThat(leader.status().orElseThrow().path("queues"))
        .as("the default of haproxy.max-entries, which follows from the container's heap")
        .filteredOn(queue -> queue.path("name").asText().equals("table haproxy"))
        .singleElement()
        .satisfies(limit -> assertThat(limit.path("bound").asInt()).isBetween(200_000, 225_000));
    List<String> later = cookies(100, 200);
    List<String> laterServers = flooded.visit(later);
    awaitEverywhere(later);
    long unused = ban(flooded, 60_000);

    other.close();
    other.start().awaitEndOfHold();
    assertThat(keys(other).containsAll(established)).isTrue();
    assertThat(records(followers.get(1))).as("records in a refill").isLessThanOrEqualTo(SIZE);
    flooded.reload();
    flooded.awaitEndOfHold();
    assertThat((allServe ? other : flooded).visit(later)).isEqualTo(laterServers);
    cluster.awaitHealthy();
    for (TestClusterMember member : cluster.daemons().members()) {
      assertThat(member.isAlive()).isTrue();
      System.out.printf(
          "%s: at most %d MB were resident%n",
          member.name(), member.daemonProcess().peakResidentKb() * 1024 / 1_000_000);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"active-active", "active-standby"})
  void theLargestSizeBoundsTheRecords(String mode) throws IOException {
    configure(mode, "size 1000");
    TestClusterMember leader = cluster.start();
    HaproxyProcess large = cluster.haproxy(cluster.daemons().followers().get(0));
    large.configure(sections("size 3000")).reload();
    large.awaitEndOfHold();
    HaproxyProcess serving = cluster.haproxy(leader);
    int[] sent = {0};
    eventually(
        () -> {
          serving.visitPipelined(cookies(sent[0], sent[0] += 500));
          assertThat(records(leader)).isEqualTo(3000);
        });
    serving.visitPipelined(cookies(sent[0], sent[0] + 500));
    awaitEverywhere(cookies(sent[0] + 400, sent[0] + 500));
    assertThat(records(leader)).isEqualTo(3000);

    large.configure(sections("size 1000")).reload();
    eventually(() -> assertThat(records(leader)).isBetween(900, 1000));
  }

  @ParameterizedTest
  @ValueSource(strings = {"active-active", "active-standby"})
  void theCommonLimitEvictsFromTheLargestTableAndErasesNothing(String mode) throws IOException {
    configure(mode, "size 100k", "haproxy.max-entries = 2000");
    TestClusterMember leader = cluster.start();
    HaproxyProcess serving = cluster.haproxy(leader);
    for (int first = 0; first < 3000; first += 1000) {
      serving.visitPipelined(cookies(first, first + 1000));
      awaitEverywhere(cookies(first, first + 1000));
    }
    for (int i = 0; i < 5; i++) {
      long unused = ban(serving, i);
    }
    assertThat(records(leader)).isEqualTo(1995);

    // A full write erases the entries that the cluster has deleted.
    for (TestClusterMember member : cluster.daemons().members()) {
      member.runCtl("write", "haproxy").assertSuccess();
      assertThat(keys(cluster.haproxy(member))).hasSize(3000);
    }

    for (TestClusterMember member : cluster.daemons().members()) {
      member.replaceInConfigFile("max-entries = 2000", "max-entries = 2500");
      member.runCtl("reload").assertSuccess();
    }
    eventually(() -> assertThat(records(leader)).isEqualTo(2495));

    // The restarted HAProxy receives only the entries that have records.
    TestClusterMember restarted = cluster.daemons().followers().get(0);
    cluster.haproxy(restarted).close();
    cluster.haproxy(restarted).start().awaitEndOfHold();
    Set<String> withoutRecord = new HashSet<>(keys(serving));
    withoutRecord.removeAll(keys(cluster.haproxy(restarted)));
    String evicted = withoutRecord.iterator().next();
    restarted.runCtl("purge", "--key", evicted, "--yes").assertSuccess();
    for (HaproxyProcess haproxy : cluster.proxies()) {
      eventually(() -> assertThat(keys(haproxy).contains(evicted)).isFalse());
    }
  }

  @Test
  void aFollowerProposesPendingChangesOfMoreTablesThanOneRequestCanName() throws IOException {
    configure("active-active", "size 1000");
    List<String> tables = IntStream.range(0, 600).mapToObj(i -> "table" + i).toList();
    StringBuilder sections = new StringBuilder(sections("size 1000"));
    for (String table : tables) {
      sections.append(
          "backend "
              + table
              + "\n  stick-table type ip size 10 expire 30m peers ssyncd store gpt0\n");
    }
    for (HaproxyProcess haproxy : cluster.proxies()) {
      haproxy.configure(sections + "global\n  tune.peers.max-updates-at-once 5000\n");
    }
    TestClusterMember leader = cluster.start();
    HaproxyProcess follower = cluster.haproxy(cluster.daemons().followers().get(0));

    leader.suspend();
    for (String table : tables) {
      follower.command("set table " + table + " key 192.0.2.1 data.gpt0 1");
    }
    leader.resume();
    for (HaproxyProcess haproxy : cluster.proxies()) {
      eventually(
          () ->
              assertThat(
                      haproxy.command("show table").lines().filter(line -> line.endsWith("used:1")))
                  .hasSize(600));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"active-active", "active-standby"})
  void aNopurgeTableKeepsItsOldestRecords(String mode) throws IOException {
    configure(mode, "size 1000 nopurge");
    TestClusterMember leader = cluster.start();
    List<String> oldest = cookies(0, 500);
    cluster.haproxy(leader).visitPipelined(oldest);
    awaitEverywhere(oldest);

    // While the daemons are suspended, each HAProxy fills its table with other keys.
    cluster.daemons().members().forEach(TestClusterMember::suspend);
    for (int i : IntStream.rangeClosed(1, 3).toArray()) {
      cluster.proxies().get(i - 1).visitPipelined(cookies(i * 1000, i * 1000 + 1000));
    }
    cluster.daemons().members().forEach(TestClusterMember::resume);
    eventually(() -> assertThat(records(leader)).isGreaterThan(990));

    HaproxyProcess restarted = cluster.haproxy(cluster.daemons().followers().get(0));
    restarted.close();
    restarted.start().awaitEndOfHold();
    assertThat(keys(restarted).containsAll(oldest)).isTrue();
    assertThat(records(leader)).isLessThanOrEqualTo(1000);
  }
}
