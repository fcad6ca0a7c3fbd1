package io.ssyncd.haproxy.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.haproxy.InMemoryChannel;
import io.ssyncd.haproxy.link.HaproxyLink;
import io.ssyncd.haproxy.link.PeerWriter;
import io.ssyncd.haproxy.model.HaproxyProxies.Data;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.peer.NonBlockingSink;
import io.ssyncd.node.runtime.SimulatedRuntime;
import io.ssyncd.node.runtime.Simulator;
import io.ssyncd.node.time.ClusterTime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the real endpoint against the model of HAProxy, on virtual time. */
@Tag("haproxy")
@Tag("short")
class SimulatedEndpointTest {
  private static final long SEED = Long.getLong("ssyncd.seed", 1);
  private static final Duration EXPIRE = Duration.ofMinutes(3);
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  /** Just exceeds the time between two key scans of 7,500 entries. */
  private static final Duration SCAN_INTERVAL = Duration.ofMillis(4500);

  private final Site site = new Site();
  private int writtenMutations;

  /** Balancers that share one in-memory replicated state. */
  private static final class Site implements AutoCloseable {
    final Simulator simulator = new Simulator(SEED);
    final InMemoryReplicatedState cluster = new InMemoryReplicatedState();

    final class Balancer {
      SimulatedRuntime daemon = simulator.newProcess("daemon");
      final HaproxyModel haproxy;
      Endpoint endpoint;
      InMemoryChannel channel;

      Balancer(String... servers) {
        haproxy =
            new HaproxyModel(simulator, new HaproxyModel.Config(List.of(servers), 10_000, EXPIRE));
        haproxy.start();
        endpoint = haproxy.endpointsFor(daemon, /* activeActive= */ false).open(HaproxyLink.FEED);
        channel = new InMemoryChannel(cluster, endpoint, channel);
      }

      void killDaemon() {
        daemon.kill();
        haproxy.closeClientConnections();
        simulator.runFor(Duration.ofSeconds(5));
      }

      void startDaemon() {
        simulator.runFor(Duration.ofSeconds(5));
        daemon = simulator.newProcess("next daemon");
        endpoint = haproxy.endpointsFor(daemon, /* activeActive= */ false).open(HaproxyLink.FEED);
        channel = new InMemoryChannel(cluster, endpoint, channel);
      }

      HaproxyLink link() {
        return (HaproxyLink) endpoint.source();
      }

      Balancer lead() throws Exception {
        channel.leader = true;
        endpoint.sink().write(WriteOrder.ofPromotion(cluster.table(), WriteOrder.Fence.NONE));
        link().start(cluster);
        return this;
      }

      void sync() throws Exception {
        endpoint
            .sink()
            .write(WriteOrder.ofStandbySync(cluster.table(), Set.of(), WriteOrder.Fence.NONE));
      }

      /** Offers the new commits to the sink, and returns whether it wrote them without blocking. */
      boolean trySync() {
        endpoint.sink().changed(cluster.drainAcceptedMutations());
        return ((NonBlockingSink) endpoint.sink())
            .tryWrite(WriteOrder.ofStandbySync(cluster.table(), Set.of(), WriteOrder.Fence.NONE))
            .isPresent();
      }

      /** Sends new clients, and returns their servers once they are replicated. */
      SortedMap<String, String> populate(int clients) {
        SortedMap<String, String> servers = new TreeMap<>();
        for (int i = 0; i < clients; i++) {
          servers.put("client" + i, haproxy.visit("client" + i));
        }
        await(() -> recordCount() == clients);
        return servers;
      }

      Readiness.State readiness() {
        return endpoint.readiness(cluster.table()).orElseThrow().state();
      }
    }

    SessionRecord onlyRecord() {
      assertThat(recordCount()).isOne();
      return cluster.table().records(HaproxyProxies.TABLE).get(0);
    }

    int recordCount() {
      return cluster.table().count(Kind.HAPROXY);
    }

    void await(BooleanSupplier condition) {
      assertThat(simulator.runUntil(TIMEOUT, condition)).as("seed %s", SEED).isTrue();
    }

    @Override
    public void close() {
      simulator.close();
    }
  }

  @AfterEach
  void endSimulation() {
    site.close();
  }

  @Test
  void standbyWithOtherServerIdsKeepsEveryClientsServer() throws Exception {
    SortedMap<String, String> servers = site.new Balancer("a", "b", "c").lead().populate(200);
    Site.Balancer standby = site.new Balancer("c", "a", "b");

    standby.sync();

    assertThat(standby.haproxy.assignments()).isEqualTo(servers);
    assertThat(standby.haproxy.isFilled()).isTrue();
    site.await(() -> standby.readiness() == Readiness.State.READY);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lateUseIsWrittenUnlessClearTableHasFollowedIt(boolean cleared) throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b").lead();
    leader.haproxy.command("set table shop key banned data.gpt0 1");
    site.await(() -> site.recordCount() == 1);
    Site.Balancer standby = site.new Balancer("a", "b");
    standby.sync();
    site.simulator.runFor(EXPIRE.dividedBy(2));
    long firstUseMs = site.onlyRecord().usedMs();
    leader.haproxy.track("banned");
    site.await(() -> site.onlyRecord().usedMs() > firstUseMs);
    site.simulator.runFor(Duration.ofMillis(300));

    if (cleared) {
      standby.haproxy.command("clear table shop key banned");
    }
    standby.endpoint.sink().changed(site.cluster.drainAcceptedMutations());
    standby.sync();
    site.simulator.runFor(cleared ? Duration.ofSeconds(5) : EXPIRE.multipliedBy(3).dividedBy(4));

    assertThat(standby.haproxy.keysInOrderOfArrival()).hasSize(cleared ? 0 : 1);
  }

  @Test
  void purgeAndClearSucceedRightAfterHaproxyHasDied() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b").lead();
    leader.populate(1);
    leader.haproxy.kill();
    assertThat(leader.endpoint.forget(List.of(site.onlyRecord().key()))).isZero();

    leader.haproxy.start();
    site.await(() -> leader.link().problem() == null);
    leader.haproxy.kill();
    assertThat(leader.endpoint.clear(Set.of())).isEmpty();
  }

  @Test
  void banOnAStandbySurvivesALaterUseOnTheLeader() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b").lead();
    Site.Balancer standby = site.new Balancer("a", "b");
    site.await(() -> standby.link().tables() != null);
    standby.haproxy.command("set table shop key client0 data.gpt0 1");
    site.simulator.runFor(Duration.ofMillis(500));

    String server = leader.haproxy.visit("client0");

    site.await(() -> Data.of(site.onlyRecord()).equals(new Data(server, 1)));
    leader.endpoint.sink().changed(site.cluster.drainAcceptedMutations());
    site.await(() -> leader.haproxy.tagOf("client0") == 1);
  }

  @Test
  void writesOnlySmallCommitsToAFilledProcessWithoutBlocking() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b").lead();
    Site.Balancer standby = site.new Balancer("b", "a");
    leader.populate(1);
    site.await(() -> standby.link().tables() != null);
    assertThat(standby.trySync()).isFalse();
    standby.sync();

    SortedMap<String, String> few = leader.populate(20);
    assertThat(standby.trySync()).isTrue();
    site.await(() -> standby.haproxy.assignments().equals(few));

    SortedMap<String, String> many = leader.populate(400);
    assertThat(standby.trySync()).isFalse();
    standby.sync();
    site.await(() -> standby.haproxy.assignments().equals(many));
  }

  @Test
  void bansPassInBothDirectionsWhileAWriteIsRunning() throws Exception {
    Site.Balancer leader = site.new Balancer("a").lead();
    leader.populate(2);
    Site.Balancer standby = site.new Balancer("a");
    standby.sync();
    standby.channel.writesAtOnce = true;
    site.cluster.drainAcceptedMutations();

    try (PeerWriter writer = standby.link().openWriter()) {
      writer.tables().onFullWriteStarted();
      leader.haproxy.command("set table shop key client0 data.gpt0 1");
      standby.haproxy.command("set table shop key client1 data.gpt0 1");
      assertThat(
              writer.runUnlocked(
                  () -> {
                    site.await(() -> site.cluster.acceptedMutations().size() == 2);
                    standby.endpoint.sink().changed(site.cluster.drainAcceptedMutations());
                    return site.simulator.runUntil(
                        Duration.ofMillis(10), () -> standby.haproxy.tagOf("client0") == 1);
                  }))
          .isTrue();
      assertThat(site.cluster.table().records(HaproxyProxies.TABLE))
          .allMatch(record -> Data.of(record).tag() == 1);
    }
  }

  @Test
  void banOvertakesTheRestOfAFullWrite() throws Exception {
    Site.Balancer leader = site.new Balancer("a").lead();
    leader.populate(4000);
    Site.Balancer standby = site.new Balancer("a");
    site.await(() -> standby.link().tables() != null);
    standby.channel.writesAtOnce = true;
    // The write reaches the newest record last.
    site.simulator.runFor(Duration.ofSeconds(5));
    site.cluster.drainAcceptedMutations();
    leader.haproxy.command("set table shop key banned data.gpt0 1");
    site.await(() -> site.recordCount() == 4001);

    // The write checks its fence between two chunks.
    WriteOrder.Fence announcesTheBan =
        () -> {
          if (standby.link().tables().size() > 0 && !site.cluster.acceptedMutations().isEmpty()) {
            standby.endpoint.sink().changed(site.cluster.drainAcceptedMutations());
          }
          return true;
        };
    standby
        .endpoint
        .sink()
        .write(WriteOrder.ofStandbySync(site.cluster.table(), Set.of(), announcesTheBan));

    assertThat(standby.haproxy.tagOf("banned")).isOne();
    assertThat(standby.haproxy.keysInOrderOfArrival()).hasSize(4001);
    assertThat(standby.haproxy.keysInOrderOfArrival().indexOf("banned")).isLessThan(2000);
  }

  @Test
  void leavesAnUnknownServerToAQueuedWrite() throws Exception {
    Site.Balancer standby = site.new Balancer("a");
    standby.sync();
    site.new Balancer("b").lead().populate(1);

    assertThat(standby.trySync()).isFalse();
    standby.sync();

    site.await(() -> standby.haproxy.command("show table shop").contains("client0"));
  }

  @Test
  void replicatesTheLastUpdateOfAProcessThatDiesDuringAWrite() throws Exception {
    Site.Balancer leader = site.new Balancer("a").lead();
    leader.populate(1);

    try (PeerWriter writer = leader.link().openWriter()) {
      writer.readAll();
      assertThat(writer.erase(writer.keys(new Scope(Kind.HAPROXY, "shop")).next())).isTrue();
      leader.haproxy.visit("last");
      site.simulator.runFor(Duration.ofMillis(50));
      leader.haproxy.kill();
      site.simulator.runFor(Duration.ofMillis(50));
      assertThatThrownBy(
              () -> {
                writer.yieldToLink();
                writer.flush();
              })
          .isInstanceOf(PeerWriter.ConnectionClosedException.class);
    }

    site.await(() -> site.recordCount() == 2);
  }

  @Test
  void refillsARestartedHaproxy() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b", "c").lead();
    SortedMap<String, String> servers = leader.populate(200);

    leader.haproxy.kill();
    site.await(() -> leader.link().problem() != null);
    leader.haproxy.start();
    site.await(() -> leader.link().isRefilling() && leader.link().problem() == null);
    leader.sync();

    assertThat(leader.haproxy.assignments()).isEqualTo(servers);
    assertThat(site.recordCount()).isEqualTo(200);
  }

  @Test
  void reloadLosesNoEntryAndRaisesNoWarning() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b", "c").lead();
    SortedMap<String, String> servers = leader.populate(200);

    leader.haproxy.reload();
    assertThat(site.simulator.runUntil(TIMEOUT, () -> leader.link().problem() != null)).isFalse();

    assertThat(leader.link().connectionCount()).isEqualTo(2);
    assertThat(leader.haproxy.assignments()).isEqualTo(servers);
    assertThat(site.recordCount()).isEqualTo(200);
  }

  @Test
  void deletesIdleRecordsWhenTheyExpire() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b", "c").lead();
    leader.populate(20);

    site.simulator.runFor(EXPIRE.minusSeconds(10));
    assertThat(site.recordCount()).isEqualTo(20);
    leader.haproxy.visit("client0");
    site.simulator.runFor(TIMEOUT);

    assertThat(site.recordCount()).isEqualTo(1);
  }

  @Test
  void findsAClearedEntryOfALargeTableThroughTheAdminSocket() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b", "c").lead();
    leader.populate(6000);
    site.simulator.runFor(Duration.ofSeconds(5));
    long fullReads = leader.link().member.fullReadCount();

    leader.haproxy.command("clear table shop key client7");

    site.await(() -> site.recordCount() == 5999);
    assertThat(leader.link().member.fullReadCount()).isEqualTo(fullReads);
  }

  @Test
  void countsInsteadOfListingWhileEntriesAreAddedAndExpire() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b").lead();
    Site.Balancer standby = site.new Balancer("a", "b");
    standby.sync();
    addClientsFor(EXPIRE, leader, standby);
    int listings = leader.haproxy.listingCount() + standby.haproxy.listingCount();
    long reads = leader.link().member.fullReadCount() + standby.link().member.fullReadCount();

    addClientsFor(Duration.ofSeconds(30), leader, standby);

    // Each balancer may have reached its rare unconditional listing.
    assertThat(leader.haproxy.listingCount() + standby.haproxy.listingCount())
        .isLessThanOrEqualTo(listings + 2);
    assertThat(leader.link().member.fullReadCount() + standby.link().member.fullReadCount())
        .isEqualTo(reads);
    assertThat(standby.link().tables().size()).isBetween(7000, 7500);

    leader.haproxy.visit("cleared");
    addClientsFor(Duration.ofSeconds(1), leader, standby);
    assertThat(standby.haproxy.serverOf("cleared")).isNotNull();
    leader.haproxy.command("clear table shop key cleared");
    addClientsFor(SCAN_INTERVAL, leader, standby);
    assertThat(standby.haproxy.serverOf("cleared")).isNull();
  }

  /** Adds 40 clients a second, and writes the standby after every tenth. */
  private void addClientsFor(Duration duration, Site.Balancer leader, Site.Balancer standby)
      throws Exception {
    Duration pause = Duration.ofMillis(25);
    for (int i = 1; i <= duration.dividedBy(pause); i++) {
      leader.haproxy.visit("at" + site.simulator.nanos());
      site.simulator.runFor(pause);
      if (i % 10 == 0) {
        writeNewMutationsTo(standby);
      }
    }
  }

  private void writeNewMutationsTo(Site.Balancer standby) throws Exception {
    List<Mutation> all = List.copyOf(site.cluster.acceptedMutations());
    standby.endpoint.sink().changed(all.subList(writtenMutations, all.size()));
    writtenMutations = all.size();
    standby.sync();
  }

  @Test
  void entryThatWasClearedOnALeaderWithoutAQuorumIsDeletedAfterItsTerm() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b").lead();
    leader.populate(2);
    site.simulator.runFor(Duration.ofSeconds(5));
    leader.channel.quorum = false;
    leader.haproxy.command("clear table shop key client0");
    site.simulator.runFor(Duration.ofSeconds(5));

    leader.link().stop();
    leader.channel.leader = false;
    site.simulator.runFor(Duration.ofMinutes(1));
    leader.endpoint.sink().changed(List.of());
    leader.sync();
    assertThat(leader.haproxy.assignments()).containsOnlyKeys("client1");

    leader.channel.quorum = true;
    site.await(() -> site.recordCount() == 1);
  }

  @Test
  void findsADeletionThatAnInsertionMasks() throws Exception {
    Site.Balancer leader = leaderThatSkipsListings();

    leader.haproxy.command("clear table shop key client7");
    leader.haproxy.visit("new");
    site.simulator.runFor(SCAN_INTERVAL);

    assertThat(site.cluster.acceptedMutations())
        .filteredOn(Mutation.Delete.class::isInstance)
        .hasSize(1);
  }

  @Test
  void findsADeletionThatAPendingRequestMasks() throws Exception {
    Site.Balancer leader = leaderThatSkipsListings();

    leader.haproxy.command("clear table shop key client7");
    leader.haproxy.startEndlessRequest();
    site.simulator.runFor(SCAN_INTERVAL);

    assertThat(site.recordCount()).isEqualTo(5999);
  }

  @Test
  void findsADeletionThatBriefAllocationsMaskInSomeCounts() throws Exception {
    Site.Balancer leader = leaderThatSkipsListings();

    leader.haproxy.command("clear table shop key client7");
    leader.haproxy.inflateNextCounts(0, 1, 2, 1);
    site.simulator.runFor(SCAN_INTERVAL);

    assertThat(site.recordCount()).isEqualTo(5999);
  }

  @Test
  void stopsLookingUpExpiredKeysWhileADownloadPreventsAMatch() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b").lead();
    leader.haproxy.startDownload();
    int waveSize = 600;
    int waves = 3;
    for (int wave = 0; wave < waves; wave++) {
      for (int i = 0; i < waveSize; i++) {
        leader.haproxy.visit("wave" + wave + "-" + i);
      }
      site.simulator.runFor(SCAN_INTERVAL.multipliedBy(2));
    }
    site.simulator.runFor(Duration.ofMinutes(1));
    for (int i = 0; i < 5500; i++) {
      leader.haproxy.visit("late" + i);
    }

    site.simulator.runFor(EXPIRE.minusSeconds(50));

    assertThat(leader.link().tables().size()).isEqualTo(5500);
    assertThat(leader.haproxy.lookupCount()).isBetween(waveSize, 2 * waveSize - 1);
  }

  @Test
  void findsALossThatAnErasedEntryMasks() throws Exception {
    Site.Balancer leader = leaderThatSkipsListings();
    Site.Balancer standby = site.new Balancer("a", "b");
    writeNewMutationsTo(standby);
    leader.haproxy.command("clear table shop key client7");
    site.simulator.runFor(TIMEOUT);

    writeNewMutationsTo(standby);
    standby.haproxy.command("clear table shop key client8");
    site.simulator.runFor(SCAN_INTERVAL);

    assertThat(standby.link().tables().tablesWithLostEntries()).isNotEmpty();
  }

  private Site.Balancer leaderThatSkipsListings() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b").lead();
    leader.populate(6000);
    site.simulator.runFor(TIMEOUT);
    assertThat(leader.haproxy.listingCount()).isOne();
    return leader;
  }

  @Test
  void trackedRequestAfterClearTableDoesNotBringTheBanBack() throws Exception {
    Site.Balancer leader = site.new Balancer("a").lead();
    leader.populate(1);
    leader.haproxy.command("set table shop key client0 data.gpt0 1");
    site.await(() -> Data.of(site.onlyRecord()).tag() == 1);
    Site.Balancer standby = site.new Balancer("a");
    standby.sync();
    site.simulator.runFor(Duration.ofSeconds(1));

    leader.haproxy.command("clear table shop");
    leader.haproxy.track("client0");
    site.await(() -> Data.of(site.onlyRecord()).tag() == 0);
    standby.endpoint.sink().changed(List.of());
    standby.sync();

    assertThat(List.of(leader.haproxy.tagOf("client0"), standby.haproxy.tagOf("client0")))
        .containsOnly(0L);
  }

  @Test
  void restoresAnEntryThatWasClearedJustBeforeAFullWrite() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b").lead();
    leader.populate(200);
    Site.Balancer standby = site.new Balancer("a", "b");
    standby.sync();
    SortedMap<String, String> servers = leader.populate(201);
    standby.haproxy.command("clear table shop key client7");

    standby.endpoint.sink().changed(List.of());
    standby.sync();

    assertThat(standby.haproxy.assignments()).isEqualTo(servers);
  }

  @Test
  void useDuringAPauseDoesNotPrevailOverALaterBan() throws Exception {
    Site.Balancer leader = site.new Balancer("a").lead();
    leader.populate(1);
    Site.Balancer paused = site.new Balancer("a");
    paused.sync();
    site.simulator.runFor(Duration.ofMillis(100));
    paused.daemon.pause();
    paused.haproxy.visit("client0");
    site.simulator.runFor(Duration.ofMillis(700));
    leader.haproxy.command("set table shop key client0 data.gpt0 1");
    site.simulator.runFor(Duration.ofMillis(700));

    paused.daemon.resume();
    site.simulator.runFor(Duration.ofMillis(100));
    paused.endpoint.sink().changed(List.of());
    paused.sync();

    assertThat(paused.haproxy.tagOf("client0")).isOne();
  }

  @Test
  void serverFromAPauseDoesNotPrevailOverTheNextLeaders() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b").lead();
    Site.Balancer paused = site.new Balancer("b", "a");
    paused.sync();
    site.simulator.runFor(Duration.ofMillis(100));
    paused.daemon.pause();
    for (int i = 0; i < 30; i++) {
      paused.haproxy.visit("client" + i);
    }
    SortedMap<String, String> older = paused.haproxy.assignments();
    site.simulator.runFor(Duration.ofMillis(1500));
    SortedMap<String, String> later = leader.populate(30);
    site.simulator.runFor(Duration.ofMillis(700));

    paused.daemon.resume();
    site.simulator.runFor(Duration.ofMillis(100));
    paused.endpoint.sink().changed(List.of());
    paused.sync();

    assertThat(paused.haproxy.assignments()).isEqualTo(later).isNotEqualTo(older);
  }

  @Test
  void laterUseWithoutAQuorumPrevailsOverTheOtherSideOfAPartition() throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b").lead();
    String server = leader.populate(1).get("client0");
    StickEntry first = StickEntryCodec.decode(site.onlyRecord(), null);
    Site.Balancer standby = site.new Balancer("a", "b");
    standby.sync();
    standby.channel.quorum = false;
    site.simulator.runFor(Duration.ofSeconds(5));
    standby.haproxy.visit("client0");
    site.await(() -> standby.link().traffic() > 0);

    Mutation move =
        new Mutation.Put(
            StickEntryCodec.encode(
                new StickEntry(
                    first.key(),
                    first.layout(),
                    first.usedMs() + 2000,
                    Bytes.utf8(server.equals("a") ? "b" : "a"),
                    first.values)));
    site.cluster.applyAsIfCommittedByAnotherMember(move);
    standby.channel.quorum = true;
    standby.endpoint.sink().changed(List.of(move));
    standby.sync();

    assertThat(standby.haproxy.serverOf("client0")).isEqualTo(server);
    site.await(() -> Data.of(site.onlyRecord()).equals(new Data(server, 0)));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void restartedDaemonProposesTheChangesOfItsOutageButNoDeletedEntry(boolean fromSnapshot)
      throws Exception {
    Site.Balancer old = site.new Balancer("a").lead();
    old.populate(1);
    SessionKey deleted = site.onlyRecord().key();
    old.populate(3);
    site.await(old.channel::hasMarkedAll);
    old.killDaemon();
    old.haproxy.visit("new");
    old.haproxy.command("set table shop key client1 data.gpt0 1");
    site.cluster.applyAt(old.daemon.currentTimeMillis(), new Mutation.Delete(deleted));
    if (fromSnapshot) {
      ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
      site.cluster.table().writeSnapshot(snapshot);
      site.cluster.table().readSnapshot(new ByteArrayInputStream(snapshot.toByteArray()));
    }

    old.startDaemon();
    old.sync();
    site.simulator.runFor(Duration.ofSeconds(1));

    assertThat(site.cluster.table().records(HaproxyProxies.TABLE))
        .noneMatch(record -> record.key().equals(deleted))
        .map(Data::of)
        .containsExactlyInAnyOrder(new Data("a", 0), new Data("a", 0), new Data("a", 1));
    assertThat(old.haproxy.assignments()).containsOnlyKeys("client1", "client2", "new");
  }

  @ParameterizedTest
  @ValueSource(longs = {3_600_000, -3_600_000})
  void loneDaemonWithAWrongClockNeitherRevertsNorErasesEntries(long behindMs) throws Exception {
    Site.Balancer lone = site.new Balancer("a").lead();
    lone.populate(1);
    lone.killDaemon();
    lone.haproxy.visit("new");
    lone.haproxy.command("set table shop key client0 data.gpt0 1");
    site.cluster.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(site.onlyRecord().later(behindMs)));
    lone.startDaemon();
    lone.channel.caughtUp = false;
    lone.channel.quorum = false;

    lone.endpoint
        .sink()
        .write(
            WriteOrder.ofOperatorRequest(
                new ClusterTime(lone.daemon.hostClock(), () -> 0)
                    .lastKnownForEndpoints(site.cluster::table),
                Set.of(),
                WriteOrder.Fence.NONE));
    site.simulator.runFor(TIMEOUT);

    assertThat(lone.haproxy.tagOf("client0")).isOne();
    assertThat(lone.haproxy.assignments()).containsOnlyKeys("client0", "new");
  }

  @Test
  void oneSeedGivesOneHistory() throws Exception {
    try (Site other = new Site()) {
      assertThat(reloadAndDescribe(site)).isEqualTo(reloadAndDescribe(other));
    }
  }

  private static List<Object> reloadAndDescribe(Site site) throws Exception {
    Site.Balancer leader = site.new Balancer("a", "b", "c").lead();
    leader.populate(100);
    leader.haproxy.reload();
    leader.sync();
    site.simulator.runFor(TIMEOUT);
    return List.of(
        site.cluster.acceptedMutations(), site.simulator.nanos(), site.simulator.eventCount());
  }
}
