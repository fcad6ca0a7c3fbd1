package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.HostClock;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.source.polled.Reporter;
import io.ssyncd.source.polled.SourceHealth;
import io.ssyncd.testkit.TableIntake;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class FollowedMapTest {
  private static final Bytes CLIENT = Bytes.of((byte) 10, (byte) 0, (byte) 0, (byte) 1);
  private static final Bytes ONE = mark(1);
  private static final Bytes TWO = mark(2);
  private static final long LIFE = MemoryMaps.TIMEOUT_MS;

  private final TableIntake intake = new TableIntake();
  private final Reporter reporter = new Reporter(intake, new SourceHealth());
  private long steadyMs = 1_000_000_000;
  private long setMs;
  private final HostClock clock =
      new HostClock(() -> steadyMs + setMs, () -> TimeUnit.MILLISECONDS.toNanos(steadyMs));
  private MapShape shape;
  private FollowedMap map;

  @BeforeEach
  void make() {
    MemoryMaps maps = new MemoryMaps();
    maps.make(MemoryMaps.MAP, 0);
    shape = maps.shape(MemoryMaps.MAP);
    map = new FollowedMap(shape, reporter, clock, 10);
  }

  private static Bytes mark(int number) {
    return Bytes.of((byte) 0, (byte) number, (byte) 0, (byte) 0);
  }

  /** A look that finds one element, with so much left; what it told. */
  private List<Mutation> look(Bytes data, long leftMs) {
    intake.forget();
    map.beginLook();
    boolean told = map.take(element(data, leftMs), clock.behindMillis());
    map.endLook();
    assertThat(intake.offered()).hasSize(told ? 1 : 0);
    return intake.offered();
  }

  private Element element(Bytes data, long leftMs) {
    return new Element(CLIENT, data, 0, clock.millis() + leftMs);
  }

  private OpaqueKey key() {
    return NftEntry.key(shape.name(), shape.key(), CLIENT);
  }

  private NftEntry held() {
    return NftEntry.of(intake.table().get(key())).orElseThrow();
  }

  private void hold(Bytes data, long leftMs) {
    NftEntry entry = NftEntry.of(shape, element(data, leftMs), clock.millis());
    intake.apply(new Mutation.Put(entry.toRecord()));
  }

  @Test
  void anElementIsToldWithItsEndAndThenLeftAlone() {
    assertThat(look(ONE, LIFE)).hasSize(1);
    assertThat(held().endMs()).isEqualTo(steadyMs + LIFE);
    assertThat(held().lifeMs()).isEqualTo(LIFE);
    assertThat(held().dataType().text(held().data())).isEqualTo("0x100");

    steadyMs += 5_000;
    assertThat(look(ONE, LIFE - 5_000)).isEmpty();
  }

  @Test
  void whatIsMeasuredTooEarlyOnABusyHostIsNoNews() {
    look(ONE, LIFE);
    for (int i = 0; i < 4; i++) {
      assertThat(look(ONE, LIFE - 900)).isEmpty();
      assertThat(look(ONE, LIFE)).isEmpty();
    }
  }

  @Test
  void aBusyClientIsToldByAndByAndExactlyOnceItRests() {
    look(ONE, LIFE);
    int told = 0;
    for (int second = 0; second < 60; second++) {
      steadyMs += 1_000;
      told += look(ONE, LIFE).size();
    }
    assertThat(told).isBetween(4, 5);

    steadyMs += 3_000;
    look(ONE, LIFE - 500); // the last packet came 0.5 s ago
    steadyMs += 1_000;
    look(ONE, LIFE - 1_500);
    assertThat(held().endMs()).isEqualTo(steadyMs + LIFE - 1_500);
    assertThat(look(ONE, LIFE - 1_500)).isEmpty();
  }

  @Test
  void anotherBackendIsToldAtOnce() {
    look(ONE, LIFE);

    assertThat(look(TWO, LIFE)).hasSize(1);
    assertThat(held().data()).isEqualTo(shape.data().swapMarks(TWO));
  }

  @Test
  void anEndThatIsEarlierTwiceWasMadeSo() {
    look(ONE, LIFE);

    assertThat(look(ONE, 20_000)).isEmpty();
    assertThat(look(ONE, 20_000)).hasSize(1);
    assertThat(held().endMs()).isEqualTo(steadyMs + 20_000);
  }

  @Test
  void aClockThatIsSetBackMakesNoNews() {
    look(ONE, LIFE);
    long endMs = held().endMs();

    setMs = -3_600_000;
    steadyMs += 1_000;
    assertThat(look(ONE, LIFE - 1_000)).isEmpty();
    steadyMs += 20_000;
    assertThat(look(ONE, LIFE)).hasSize(1);
    assertThat(held().endMs()).isEqualTo(endMs + 21_000);
    assertThat(held().lifeMs()).isEqualTo(LIFE);
  }

  @Test
  void atFirstTheNewerOfKernelAndClusterIsRight() {
    hold(TWO, LIFE);
    assertThat(look(ONE, LIFE - 30_000)).isEmpty();
    assertThat(look(ONE, LIFE - 30_000)).isEmpty();
    steadyMs += 1_000;
    assertThat(look(ONE, LIFE)).as("a packet came").hasSize(1);

    map = new FollowedMap(shape, reporter, clock, 10);
    hold(TWO, LIFE - 30_000);
    assertThat(look(ONE, LIFE)).hasSize(1);
  }

  @Test
  void whatTheClusterHasAlreadyIsNotToldAnew() {
    hold(ONE, LIFE);

    assertThat(look(ONE, LIFE)).isEmpty();
    steadyMs += 30_000;
    assertThat(look(ONE, LIFE)).hasSize(1);
  }

  @Test
  void anElementThatStayedHereWhenItsRecordWentDoesNotBringItBack() {
    // The table takes the time of deletions from the host's clock.
    steadyMs = System.currentTimeMillis();
    hold(ONE, LIFE - 10_000);
    intake.apply(new Mutation.Delete(key()));

    assertThat(look(ONE, LIFE - 10_000)).isEmpty();
    assertThat(look(ONE, LIFE - 10_000)).isEmpty();
    steadyMs += 1_000;
    assertThat(look(ONE, LIFE)).hasSize(1);
  }

  @Test
  void anElementThatWasPurgedWhileTheDaemonWasDownIsNotAdopted() {
    intake.watermark(key().scope(), steadyMs);

    assertThat(look(ONE, LIFE - 10_000)).isEmpty();
    assertThat(look(ONE, LIFE - 10_000)).isEmpty();
    steadyMs += 1_000;
    assertThat(look(ONE, LIFE)).as("after a packet").hasSize(1);
  }

  @Test
  void staleElementOmittedFromTheFirstListingDoesNotOverwriteANewerBackend() {
    hold(TWO, LIFE);
    lookWithoutTheElement();

    assertThat(look(ONE, LIFE - 30_000)).isEmpty();
    assertThat(look(ONE, LIFE - 30_000)).isEmpty();
    steadyMs += 1_000;
    assertThat(look(ONE, LIFE)).as("after a packet").hasSize(1);
  }

  @Test
  void purgedElementOmittedFromTheFirstListingIsNotAdopted() {
    intake.watermark(key().scope(), steadyMs);
    lookWithoutTheElement();
    assertThat(look(ONE, LIFE - 30_000)).isEmpty();
    steadyMs += 1_000;
    assertThat(look(ONE, LIFE)).as("after a packet").hasSize(1);
  }

  @Test
  void staleElementOmittedFromTheFirstListingDoesNotShortenItsRecord() {
    hold(ONE, LIFE);
    lookWithoutTheElement();

    assertThat(look(ONE, LIFE - 30_000)).isEmpty();
  }

  @Test
  void staleElementOmittedFromTheFirstListingDoesNotRestoreADeletedRecord() {
    hold(ONE, LIFE);
    steadyMs = deleteRecord() + 1_000;
    lookWithoutTheElement();

    assertThat(look(ONE, LIFE - 30_000)).isEmpty();
    assertThat(look(ONE, LIFE - 30_000)).isEmpty();
    steadyMs += 1_000;
    assertThat(look(ONE, LIFE)).as("after a packet").hasSize(1);
  }

  @Test
  void elementOmittedFromTheFirstListingIsReplicatedIfTheClusterHasNothingNewer() {
    lookWithoutTheElement();
    assertThat(look(ONE, LIFE - 30_000)).as("no record").hasSize(1);

    map = new FollowedMap(shape, reporter, clock, 10);
    lookWithoutTheElement();
    assertThat(look(TWO, LIFE - 10_000)).as("an older record").hasSize(1);
  }

  @Test
  void elementRestoredLongAfterTheFirstListingIsReplicated() {
    hold(ONE, LIFE);
    steadyMs = deleteRecord() + 1_000;
    for (int i = 0; i <= FollowedMap.STALE_CHECK_LOOKS; i++) {
      lookWithoutTheElement();
    }

    assertThat(look(ONE, LIFE - 30_000)).hasSize(1);
  }

  @Test
  void elementRestoredAfterItsDeletionIsReplicated() {
    steadyMs = System.currentTimeMillis() - 10_000;
    look(ONE, LIFE - 30_000);
    lookWithoutTheElement();
    reporter.confirm();
    assertThat(intake.table().get(key())).isNull();

    assertThat(look(ONE, LIFE - 30_000)).hasSize(1);
  }

  @Test
  void elementRestoredBeforeItsDeletionIsCommittedIsReplicated() {
    look(ONE, LIFE);
    intake.full(true);
    lookWithoutTheElement();
    intake.full(false);
    assertThat(intake.table().get(key())).isNotNull();

    assertThat(look(TWO, LIFE - 30_000)).hasSize(1);
  }

  /** A look whose listing is empty. If the element is known, it is reported as deleted. */
  private void lookWithoutTheElement() {
    map.beginLook();
    boolean unused = map.gone(map.unseen(1, Long.MAX_VALUE));
    map.endLook();
  }

  /** Deletes the record as another leader would, and returns the time that the table recorded. */
  private long deleteRecord() {
    intake.apply(new Mutation.Delete(key()));
    return intake.table().droppedAtMs(key()).orElseThrow();
  }

  @Test
  void onlyWhatWasAskedForAndDidNotShowIsDeleted() {
    look(ONE, LIFE);
    intake.forget();
    map.beginLook();
    assertThat(map.unseen(10, Long.MAX_VALUE)).containsExactly(CLIENT);
    boolean unused = map.take(element(ONE, LIFE), 0);
    assertThat(map.gone(List.of(CLIENT))).isFalse();
    assertThat(intake.offered()).isEmpty();

    map.beginLook();
    assertThat(map.gone(map.unseen(10, Long.MAX_VALUE))).isTrue();
    assertThat(intake.table().get(key())).isNull();
    assertThat(map.has(CLIENT)).as("while the deletion is not confirmed").isTrue();
    reporter.confirm();
    assertThat(map.has(CLIENT)).isFalse();
  }

  @Test
  void whatWasDroppedIsFoundByComparing() {
    look(ONE, LIFE);
    intake.full(true);
    steadyMs += 60_000;
    boolean unused = map.take(element(TWO, LIFE), 0);
    intake.full(false);
    map.compare();

    assertThat(look(TWO, LIFE)).hasSize(1);
    assertThat(look(TWO, LIFE)).isEmpty();
    assertThat(intake.table().counts()).containsEntry(new Scope(Kind.NFT, shape.name()), 1);
  }

  @Test
  void elementsWithoutAnEndAreConfiguration() {
    assertThat(map.take(new Element(CLIENT, ONE, 0, 0), 0)).isFalse();
    assertThat(map.unseen(10, Long.MAX_VALUE)).isEmpty();
    assertThat(Optional.ofNullable(intake.table().get(key()))).isEmpty();
  }
}
