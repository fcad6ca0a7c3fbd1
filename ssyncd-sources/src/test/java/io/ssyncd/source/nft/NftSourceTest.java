package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Warning;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class NftSourceTest {
  private static final String MAP = InMemoryNftMaps.MAP;
  private static final Bytes ONE = Bytes.of((byte) 0, (byte) 1, (byte) 0, (byte) 0);

  private final InMemoryNftMaps kernel = new InMemoryNftMaps();
  private final InMemoryReplicatedState intake = new InMemoryReplicatedState();
  private final NftConfig config =
      new NftConfig(
          new MapGlobs(List.of("inet shop *")),
          Duration.ofMillis(10),
          10,
          false,
          Map.of(),
          Map.of());
  private final NftSource source = new NftSource(config, () -> kernel, map -> false, key -> null);

  @BeforeEach
  void createMap() {
    kernel.createMap(MAP, 0);
  }

  @AfterEach
  void stop() {
    source.stop();
  }

  private static ConditionFactory await() {
    return Awaitility.await().pollInterval(Duration.ofMillis(2));
  }

  private static Bytes client(int number) {
    return Bytes.of(ByteBuffer.allocate(4).putInt(0x0A000000 + number).array());
  }

  private void addClient(int number) {
    long endMs = System.currentTimeMillis() + InMemoryNftMaps.TIMEOUT_MS;
    kernel.put(MAP, new Element(client(number), ONE, 0, endMs));
  }

  private static OpaqueKey key(int number) {
    return NftEntry.key(MAP, new FieldTypes(List.of(FieldType.IPV4_ADDR)), client(number));
  }

  private int replicatedCount() {
    return intake.table().counts().getOrDefault(new Scope(Kind.NFT, MAP), 0);
  }

  private void startWith(int clients) {
    for (int i = 0; i < clients; i++) {
      addClient(i);
    }
    source.start(intake);
    await().until(() -> replicatedCount() == clients);
    intake.clearAcceptedMutations();
  }

  /** Waits until two more polls have started and finished. */
  private void awaitTwoPolls() {
    double now = pollCount();
    await().until(() -> pollCount() > now + 2);
  }

  private double pollCount() {
    return source.figures().stream()
        .filter(figure -> figure.name().equals("nft_looks"))
        .findFirst()
        .orElseThrow()
        .value();
  }

  private Stream<String> warnings() {
    return source.status().warnings().stream().map(warning -> warning.code());
  }

  @Test
  void confirmsElementIsGoneFromKernelBeforeDeletingItsRecord() {
    startWith(9);
    kernel.setHidden(client(1), true);
    kernel.setHidden(client(2), true);
    awaitTwoPolls();
    assertThat(intake.acceptedMutations()).isEmpty();

    kernel.remove(MAP, client(2));
    await().until(() -> replicatedCount() == 8);
    awaitTwoPolls();
    assertThat(intake.acceptedMutations()).containsExactly(new Mutation.Delete(key(2)));
  }

  @Test
  void flushingAMapDeletesItsRecords() {
    startWith(9);
    kernel.flush(MAP);

    await().until(() -> replicatedCount() == 0);
    assertThat(intake.restoreRequestCount()).isZero();
  }

  @Test
  void recreatingAKernelMapTriggersRestoreOfItsElements() {
    startWith(9);
    kernel.createMap(MAP, 0);

    await().until(() -> intake.restoreRequestCount() == 1);
    assertThat(warnings()).containsExactly("table-emptied");
    kernel.createMap(MAP, 0);
    awaitTwoPolls();
    assertThat(intake.restoreRequestCount()).as("so soon").isEqualTo(1);
    assertThat(replicatedCount()).isEqualTo(9);
    assertThat(intake.acceptedMutations()).isEmpty();
  }

  @Test
  void requestsRestoreWhenMapIsRecreatedBeforeFirstPoll() {
    startWith(3);
    source.stop();
    kernel.createMap(MAP, 0);
    NftSource next = new NftSource(config, () -> kernel, map -> true, key -> null);
    try {
      next.start(intake);
      await().until(() -> intake.restoreRequestCount() == 1);
      assertThat(replicatedCount()).isEqualTo(3);
    } finally {
      next.stop();
    }
  }

  @Test
  void warnsAboutAConfiguredNameThatMatchesNoMap() {
    NftConfig typo =
        new NftConfig(
            new MapGlobs(List.of("inet shop *", "inet shop client")),
            config.interval(),
            10,
            false,
            Map.of("inet shop *", "inet shop backend"),
            Map.of());
    NftSource its = new NftSource(typo, () -> kernel, map -> false, key -> null);
    try {
      its.start(intake);
      await().until(() -> its.status().warnings().size() == 2);
      assertThat(its.status().warnings())
          .extracting(Warning::text)
          .satisfiesExactly(
              text -> assertThat(text).contains("nft.backends", "inet shop backend,"),
              text -> assertThat(text).contains("nft.maps", "\"inet shop client\""));
    } finally {
      its.stop();
    }
  }

  @Test
  void missingMapKeepsItsRecordsAndRaisesAWarning() {
    startWith(3);
    source.stop();
    kernel.drop(MAP);
    source.start(intake);
    await().until(() -> warnings().anyMatch("nft-map-missing"::equals));
    assertThat(replicatedCount()).isEqualTo(3);
    assertThat(intake.restoreRequestCount()).isZero();

    kernel.createMap(MAP, 0);
    await().until(() -> intake.restoreRequestCount() == 1);
    assertThat(replicatedCount()).isEqualTo(3);
  }

  @Test
  void elementCacheIsInvalidatedWhenMapIsRecreatedOrPollingStops() {
    MapShape map = kernel.shape(MAP);
    assertThat(source.has(map, client(1))).isFalse();
    startWith(3);
    assertThat(source.has(map, client(1))).isTrue();
    assertThat(source.has(map, client(7))).isFalse();

    kernel.createMap(MAP, 0);
    assertThat(source.has(kernel.shape(MAP), client(1))).as("of another map").isFalse();
    source.stop();
    assertThat(source.has(map, client(1))).isFalse();
  }

  @Test
  void kernelFailureRaisesAWarningAndDeletesNothing() {
    startWith(3);
    kernel.setBroken(true);
    await().until(() -> warnings().anyMatch("nft-unavailable"::equals));
    assertThat(source.status().connected()).isFalse();

    kernel.flush(MAP);
    addClient(0);
    kernel.setBroken(false);
    await().until(() -> replicatedCount() == 1);
    assertThat(warnings()).isEmpty();
    assertThat(source.status().connected()).isTrue();
  }

  @Test
  void statusShowsNftablesAvailabilityBeforePollingStarts() {
    assertThat(source.status().connected()).isTrue();
    NftSource without =
        new NftSource(
            config,
            () -> {
              throw new IOException("no nftables");
            },
            map -> false,
            key -> null);
    await().until(() -> !without.status().connected());
  }

  @Test
  void warnsAboutANearlyFullMap() {
    kernel.createMap(MAP, 10);
    startWith(8);
    awaitTwoPolls();
    assertThat(warnings()).isEmpty();

    addClient(8);
    await().until(() -> warnings().anyMatch("nft-map-full"::equals));
  }

  @Test
  void resyncRecoversChangesDroppedByFullQueue() {
    startWith(3);
    long before = source.status().events();
    intake.setQueueFull(true);
    kernel.remove(MAP, client(0));
    addClient(3);
    await().until(() -> source.status().events() > before);
    intake.setQueueFull(false);
    source.resync();

    await().until(() -> intake.table().get(key(3)) != null && intake.table().get(key(0)) == null);
    assertThat(replicatedCount()).isEqualTo(3);
  }

  /**
   * A record may have expired while there was no leader, or before it could be written to the
   * kernel.
   */
  @Test
  void deletesExpiredRecordUnlessItIsStillInKernel() {
    long overMs = System.currentTimeMillis() - NftPoller.EXPIRY_GRACE_MS - 1_000;
    for (int i = 0; i < 2; i++) {
      Element element = new Element(client(i), ONE, 0, overMs);
      intake.applyAsIfCommittedByAnotherMember(
          new Mutation.Put(NftEntry.of(kernel.shape(MAP), element, overMs - 1_000).toRecord()));
    }
    addClient(1);
    addClient(2);
    source.start(intake);

    await().until(() -> intake.table().get(key(0)) == null);
    assertThat(replicatedCount()).isEqualTo(2);
  }
}
