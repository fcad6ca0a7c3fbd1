package io.ssyncd.haproxy.link;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static io.ssyncd.haproxy.peers.TestEntries.NOW_MS;
import static io.ssyncd.haproxy.peers.TestEntries.SCOPE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.haproxy.HaproxyEndpoints;
import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.DataType;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.peers.TestEntries;
import io.ssyncd.haproxy.reconcile.Mode;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.testkit.HaproxyProcess;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Plays the connections and reads around a reload in a fixed order. */
class TransferWatchTest {
  private static final TableLayout LAYOUT =
      TestEntries.layout(DataType.SERVER_ID, DataType.SERVER_KEY);

  /** A write does not correct the server ID of an entry that the current process has used. */
  @Test
  void entryThatAReloadTransfersLateDoesNotCountAsUsedInTheNewProcess() {
    ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_STANDBY);
    ScriptedBalancer balancer = cluster.balancer("a");
    StickEntry entry = cluster.entry(KEY, "server=web1").withServerId(1);
    balancer.use(entry);
    cluster.pass(2000);
    balancer.replaceProcess();
    LocalTables current = balancer.tables;
    current.ancestry.decide(/* transferComplete= */ true);

    assertThat(current.ancestry.expectMissingEntries()).isNotEqualTo(Ancestry.Expectation.NONE);
    current.observer.onReadStarted();
    current.observer.onReadEntry(entry);
    current.observer.onReadCompleted();

    assertThat(current.get(KEY).origin()).isEqualTo(LocalEntry.Origin.READ);
  }

  @Test
  void reconnectToTheSameProcessKeepsBothSuspendedProcesses() {
    StickEntry entry = TestEntries.entry(LAYOUT, NOW_MS, "a", 0).withServerId(1);
    try (HaproxyLink link = new HaproxyLink(MemberRuntime.system(), config())) {
      LocalTables tables = connectToEmptyProcess(link, null);
      tables.onFullWriteCompleted();
      tables.mirrors.put(tables.mirror(SCOPE), new LocalEntry(entry, LocalEntry.Origin.LIVE));
      for (int reload = 0; reload < 2; reload++) {
        tables.onClosed();
        tables = connectToEmptyProcess(link, tables);
        tables.transfers.onStalled();
        tables.onFullWriteCompleted();
      }
      tables.onClosed();

      LocalTables reconnected = connectToEmptyProcess(link, tables);
      reconnected.onReconnectedToSameProcess();
      reconnected.onFullWriteCompleted();

      assertThat(reconnected.transfers.replaced.versionsOf(KEY, 1)).hasSize(1);
    }
  }

  @ParameterizedTest
  @CsvSource({"6, false, true", "6, true, false", "0, false, false"})
  void expectsALateTransferOnlyIfTheOldProcessMayHaveSurvivedAnUnobservedReload(
      int gapSeconds, boolean refused, boolean expected) {
    try (HaproxyLink link = new HaproxyLink(MemberRuntime.system(), config())) {
      LocalTables old = connectToEmptyProcess(link, null);
      old.onFullWriteCompleted();
      old.onClosed();
      LocalTables current = connectToEmptyProcess(link, old);
      old.process.connectionRefused = refused;
      old.process.lastContactNanos = System.nanoTime() - TimeUnit.SECONDS.toNanos(gapSeconds);

      current.transfers.replaced.onTransferMissing();

      assertThat(current.transfers.replaced.mayStillSend()).isEqualTo(expected);
    }
  }

  @Test
  @Tag("haproxy")
  void noticesThatAStoppedHaproxyRefusesConnections(@TempDir Path directory) throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    LocalTables tables;
    HaproxyProcess haproxy = new HaproxyProcess(directory);
    try (Endpoint endpoint =
        new HaproxyEndpoints(MemberRuntime.system(), config(haproxy.peerSocket()))
            .open(HaproxyLink.FEED)) {
      try (haproxy) {
        haproxy.configure(HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "a")).start();
        tables = await().until(((HaproxyLink) endpoint.source())::tables, Objects::nonNull);
        assertThat(tables.process.connectionRefused).isFalse();
      }

      await().until(() -> tables.process.connectionRefused);
    }
  }

  private static LocalTables connectToEmptyProcess(HaproxyLink link, LocalTables predecessor) {
    LocalTables tables = new LocalTables(link, predecessor);
    tables.observer.onReadStarted();
    tables.define(new TableDefinition(1, SCOPE, LAYOUT));
    tables.observer.onReadCompleted();
    return tables;
  }

  private static HaproxyConfig config() {
    return config(Path.of("/nonexistent"));
  }

  private static HaproxyConfig config(Path peerSocket) {
    MapGlobs none = new MapGlobs(List.of());
    return new HaproxyConfig(
        UnixDomainSocketAddress.of(peerSocket),
        "haproxy",
        AdminAddress.of(UnixDomainSocketAddress.of("/nonexistent")),
        new MapGlobs(List.of("*")),
        none,
        /* activeActive= */ false,
        none,
        /* ignoreHealth= */ new MapGlobs(List.of()),
        Duration.ofSeconds(1),
        10,
        1_000_000,
        HostClock.steady(() -> NOW_MS),
        Connector.system());
  }
}
