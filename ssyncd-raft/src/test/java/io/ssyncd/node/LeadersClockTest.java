package io.ssyncd.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that xt_recent entries keep their age when replicated between hosts whose clocks differ.
 */
class LeadersClockTest {
  private static final long AHEAD_MS = 30_000;

  /** The time at which the test client was last seen, according to a correct clock. */
  private static final long SEEN_MS = 1_800_000_000_000L;

  private static final int ENTRIES = 1_200;
  private static final Feed CUSTOM_FEED = new Feed(Kind.CUSTOM, Feed.ALL_TABLES);

  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  TestCluster cluster;
  private final AtomicInteger probes = new AtomicInteger(20_000);

  @BeforeEach
  void startCluster() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.feeds = List.of(Feed.RECENT, CUSTOM_FEED);
    cluster.materialise =
        new NodeConfig.Materialise(
            Set.of(Kind.RECENT),
            Map.of(),
            Map.of(Kind.RECENT, Duration.ofMillis(20)),
            100,
            Set.of());
    cluster.log.setClockOffset("a", Duration.ofMillis(AHEAD_MS));
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    awaitClockOffsetApplied("a", AHEAD_MS, SEEN_MS, List.of("b", "c"));
    assertThat(cluster.hasWarning("b", "clock-offset")).isTrue();
  }

  /**
   * Adds probe entries until the followers correct for the leader's clock offset. Until they know
   * which member ingests, they use timestamps unchanged.
   */
  private void awaitClockOffsetApplied(
      String leader, long aheadMs, long seenMs, List<String> others) {
    time.awaitThat(
        () -> {
          recent(leader).putRecord(entry(probes.incrementAndGet(), seenMs + aheadMs));
          return others.stream().allMatch(name -> hasEntryLastSeenAt(name, seenMs));
        });
  }

  private boolean hasEntryLastSeenAt(String name, long seenMs) {
    return recent(name).localRecords.values().stream()
        .anyMatch(each -> ((RecentEntry) each).lastSeenMs() == seenMs);
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  private static RecentEntry entry(int host, long seenMs) {
    byte[] address = {10, 0, (byte) (host >> 8), (byte) host};
    return new RecentEntry(new RecentKey("T", Bytes.of(address)), 64, seenMs - 5_000, seenMs);
  }

  private ScriptedEndpoint recent(String name) {
    return cluster.endpoint(name, Feed.RECENT);
  }

  private long kernelLastSeenMs(String name, RecentEntry entry) {
    RecentEntry held = (RecentEntry) recent(name).localRecords.get(entry.key());
    return held == null ? 0 : held.lastSeenMs();
  }

  private void awaitEntryInKernel(String name, RecentEntry entry) {
    if (kernelLastSeenMs(name, entry) == 0) {
      time.awaitThat(() -> kernelLastSeenMs(name, entry) != 0);
    }
  }

  private long replicatedLastSeenMs(String name, RecentEntry entry) {
    RecentEntry held = (RecentEntry) cluster.node(name).table().get(entry.key());
    return Objects.requireNonNull(held).lastSeenMs();
  }

  private void addEntriesOnLeaderAndAwaitSync() {
    for (int i = 0; i < ENTRIES; i++) {
      recent("a").putRecord(entry(i, SEEN_MS + AHEAD_MS));
    }
    for (String name : List.of("b", "c")) {
      for (int i = 0; i < ENTRIES; i++) {
        awaitEntryInKernel(name, entry(i, 0));
      }
    }
  }

  @Test
  void followerConvertsTimestampsToItsLocalClock() {
    addEntriesOnLeaderAndAwaitSync();
    RecentEntry written = (RecentEntry) recent("b").localRecords.get(entry(7, 0).key());

    assertThat(written).isEqualTo(entry(7, SEEN_MS));
    assertThat(replicatedLastSeenMs("b", written))
        .as("as replicated")
        .isEqualTo(SEEN_MS + AHEAD_MS);
  }

  /**
   * If each feed rebased the timestamps separately, the second feed would subtract the clock offset
   * again.
   */
  @Test
  void newLeaderAppliesClockOffsetToTimestampsOnlyOnce() {
    OpaqueKey key = new OpaqueKey(new Scope(Kind.CUSTOM, "m"), Bytes.utf8("k"));
    cluster
        .endpoint("a", CUSTOM_FEED)
        .putRecord(new OpaqueRecord(key, SEEN_MS + AHEAD_MS, Bytes.utf8("v")));
    recent("a").putRecord(entry(1, SEEN_MS + AHEAD_MS));
    time.awaitThat(() -> cluster.node("b").table().get(key) != null);
    awaitEntryInKernel("b", entry(1, 0));

    cluster.electAndAwaitIngest("b");

    time.awaitThat(() -> cluster.node("b").table().get(key).usedMs() == SEEN_MS);
    time.awaitThat(() -> cluster.endpoint("b", CUSTOM_FEED).ingesting());
    assertThat(cluster.node("b").table().get(key).usedMs()).isEqualTo(SEEN_MS);
    assertThat(replicatedLastSeenMs("b", entry(1, 0))).isEqualTo(SEEN_MS);
  }

  @Test
  void newLeaderConvertsTimestampsToItsOwnClock() {
    addEntriesOnLeaderAndAwaitSync();
    cluster.electAndAwaitIngest("b");
    for (String name : List.of("a", "b", "c")) {
      time.awaitThat(() -> replicatedLastSeenMs(name, entry(7, 0)) == SEEN_MS);
      time.awaitThat(() -> replicatedLastSeenMs(name, entry(ENTRIES - 1, 0)) == SEEN_MS);
    }
    assertThat(kernelLastSeenMs("b", entry(7, 0))).isEqualTo(SEEN_MS);

    // Member c must use b's timestamps unchanged, although the clock of former leader a is still
    // ahead.
    awaitClockOffsetApplied("b", 0, SEEN_MS + 5, List.of("c"));
    recent("b").putRecord(entry(5_000, SEEN_MS + 9));
    awaitEntryInKernel("c", entry(5_000, 0));
    cluster.electAndAwaitIngest("c");
    assertThat(kernelLastSeenMs("c", entry(5_000, 0))).isEqualTo(SEEN_MS + 9);
    assertThat(replicatedLastSeenMs("c", entry(7, 0))).isEqualTo(SEEN_MS);
  }
}
