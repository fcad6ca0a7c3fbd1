package io.ssyncd.system.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.L4Farm;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the expiry times of nftables map elements in the old and the new leader's kernels after
 * a failover.
 */
@Tag("nftables")
@ExtendWith(ShowsLogsOnFailure.class)
class NftExpiryFailoverTest {
  private static final Logger log = LoggerFactory.getLogger(NftExpiryFailoverTest.class);

  private static final String IDLE = "inet shop clients4";
  private static final Duration IDLE_LIFE = Duration.ofMinutes(10);
  private static final int MANY = 10_000;
  private static final int SAMPLE = 1_000;

  private static final String BUSY = "inet shop clients6";
  private static final Duration BUSY_LIFE = Duration.ofMinutes(1);

  /** The allowed expiry error, in milliseconds, for an element that no traffic refreshes. */
  private static final int EXACT_MS = 150;

  /**
   * The allowed expiry loss, in milliseconds, for an active client: one poll interval plus a tenth
   * of the element's timeout.
   */
  private static final int BUSY_MS = 1_000 + 6_000;

  private final long seed = Long.getLong("ssyncd.seed", System.nanoTime());
  private final Random random = new Random(seed);

  @TempDir Path dir;

  @Test
  void failoverRoughlyPreservesRemainingTtlOfClients() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    log.info("seed {}", seed);
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(3);
        L4Farm farm = L4Farm.create(network.namespaces().subList(0, 2));
        DaemonCluster cluster =
            ClusterSpec.inDirectory(dir)
                .onHosts(network.hosts())
                .setMemberNames("lb1", "lb2", "w1")
                .markAsWitness("w1")
                .addConfigLine("promotion.vip = [\"10.0.0.100\"]")
                .addConfigLine(NftExample.section())
                .addConfigLine(
                    // Standby sync is disabled, because it would leave almost nothing to write
                    // during the promotion.
                    "nft.materialise = on-promotion")
                .build()) {
      NetworkNamespace first = network.namespaces().get(0);
      NetworkNamespace second = network.namespaces().get(1);
      for (NetworkNamespace balancer : List.of(first, second)) {
        L4Farm.loadNftRules(balancer, writeRuleset());
      }
      farm.assignVip(first);
      cluster.start();
      TestClusterMember leader = cluster.awaitLeader();
      List<String> idle = L4Farm.clientAddresses(MANY, 0);
      L4Farm.loadNftRules(first, writeElementsScript(idle));
      List<String> busy = L4Farm.clientAddresses(0, 200);
      cluster.awaitRecordCount("nft", IDLE, MANY);
      long until = System.nanoTime() + Duration.ofSeconds(15).toNanos();
      while (System.nanoTime() < until) {
        farm.probeBackendOfEachClient(busy);
      }

      leader.kill();
      farm.releaseVip(first);
      TestClusterMember next = cluster.member("lb2");
      cluster.awaitThat("the next may take the address", () -> NftExample.isReady(next));

      Collections.shuffle(idle, random);
      List<String> some = idle.subList(0, SAMPLE);
      // Compare the active clients first, because their elements expire sooner.
      assertExpiryTimesPreserved(BUSY, busy, first, second, "2001:db8:9::f", BUSY_LIFE, BUSY_MS);
      assertExpiryTimesPreserved(IDLE, some, first, second, "10.9.255.", IDLE_LIFE, EXACT_MS);
    }
  }

  private static void assertExpiryTimesPreserved(
      String map,
      List<String> clients,
      NetworkNamespace last,
      NetworkNamespace next,
      String free,
      Duration life,
      int shortMs)
      throws Exception {
    NftExpiryTimeReader before = NftExpiryTimeReader.of(last, map, free, life.toMillis());
    NftExpiryTimeReader after = NftExpiryTimeReader.of(next, map, free, life.toMillis());
    Map<String, Long> had = before.readExpiryTimesMs(clients);
    Map<String, Long> has = after.readExpiryTimesMs(clients);
    IntSummaryStatistics lost =
        clients.stream()
            .collect(Collectors.summarizingInt(one -> (int) (had.get(one) - has.get(one))));
    int error = (int) (before.errorMs() + after.errorMs());
    log.info("{}: time lost in ms, to within {}: {}", map, error, lost);
    assertThat(lost.getMin()).as("ms too long").isGreaterThanOrEqualTo(-EXACT_MS - error);
    assertThat(lost.getMax()).as("ms too short").isLessThanOrEqualTo(shortMs + error);
  }

  /**
   * Writes the example ruleset with a one-minute timeout for the map of active clients, so that a
   * tenth of the timeout passes quickly.
   */
  private Path writeRuleset() throws IOException {
    String text = Files.readString(NftExample.RULES);
    int busy = text.indexOf("map clients6");
    return Files.writeString(
        dir.resolve("farm.nft"),
        text.substring(0, busy) + text.substring(busy).replaceFirst("timeout 10m", "timeout 1m"));
  }

  /**
   * Writes an nft script that adds a map element for each client, expiring after five to ten
   * minutes.
   */
  private Path writeElementsScript(List<String> clients) throws IOException {
    String elements =
        clients.stream()
            .map(
                client ->
                    client
                        + " expires "
                        + random.nextInt(300_000, (int) IDLE_LIFE.toMillis())
                        + "ms : 0x200")
            .collect(Collectors.joining(",\n"));
    return Files.writeString(
        dir.resolve("elements.nft"), "add element " + IDLE + " {\n" + elements + "\n}\n");
  }
}
