package io.ssyncd.embed;

import static io.ssyncd.embed.RecoveryRig.await;
import static io.ssyncd.embed.RecoveryRig.contents;
import static io.ssyncd.embed.RecoveryRig.map;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests transactions and {@code watch} on a single member. */
@Tag("library")
@Tag("short")
@Timeout(120)
class TransactionTest {
  private final TestCluster cluster =
      TestCluster.start(1, (name, builder) -> builder.maxEntriesPerMap(1000));
  private final ClusterMember member = cluster.member("n1");
  private final ReplicatedMap<String, String> flags = map(member);
  private final ReplicatedMap<String, String> other = member.map("other", Codec.UTF8, Codec.UTF8);

  @AfterEach
  void stopCluster() {
    cluster.close();
  }

  private Transaction putAll(ReplicatedMap<String, String> map, int count, String value) {
    Transaction transaction = member.transaction();
    IntStream.range(0, count).forEach(i -> transaction.put(map, "key " + i, value));
    return transaction;
  }

  private static void assertRefusedAtOnce(Transaction transaction, String limit) {
    CompletableFuture<Boolean> result = transaction.commit();
    assertThat(result).isCompletedExceptionally();
    assertThatThrownBy(result::join)
        .cause()
        .isInstanceOf(NotAppliedException.class)
        .hasMessageContaining(limit);
  }

  @Test
  void appliesAllWritesOnceIfEveryConditionHeldBeforeThem() {
    flags.put("a", "").join();
    List<MapChange<String, String>> changes = new CopyOnWriteArrayList<>();
    other.onChange(changes::add);
    assertThat(
            member
                .transaction()
                .ifValue(flags, "a", Optional.empty())
                .put(other, "b", "refused")
                .commit()
                .join())
        .isFalse();

    Transaction move =
        member
            .transaction()
            .remove(flags, "a")
            .remove(flags, "absent")
            .put(other, "b", "replaced")
            .put(other, "b", "last")
            .ifValue(flags, "a", Optional.of(""))
            .ifValue(other, "b", Optional.empty());
    assertThat(move.commit().join()).isTrue();
    assertThat(contents(member)).isEmpty();
    await(() -> !changes.isEmpty());
    assertThat(changes)
        .containsExactly(new MapChange<>("b", Optional.empty(), Optional.of("last")));
    assertThatThrownBy(move::commit).isInstanceOf(IllegalStateException.class);
    assertThatThrownBy(() -> move.remove(other, "b")).isInstanceOf(IllegalStateException.class);
    assertThat(member.transaction().commit().join()).isTrue();

    ClusterMember restarted = cluster.restart("n1");
    assertThat(restarted.map("other", Codec.UTF8, Codec.UTF8).get("b")).contains("last");
    assertThatThrownBy(() -> restarted.transaction().remove(other, "b"))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void refusesBeyondEachLimitAtOnceAndAllowsARetry() {
    String largest = "x".repeat(ReplicatedMap.MAX_VALUE_BYTES);
    assertRefusedAtOnce(putAll(flags, Transaction.MAX_OPERATIONS + 1, ""), "limit is 1000");
    assertRefusedAtOnce(putAll(flags, 3, largest), "limit is 126976");
    assertRefusedAtOnce(putAll(flags, 1, largest + "x"), "limit is 61440");
    assertRefusedAtOnce(
        member.transaction().ifValue(flags, "k".repeat(1025), Optional.empty()), "limit is 1024");
    assertThat(contents(member)).isEmpty();

    assertThat(putAll(other, 2, largest).commit().join()).isTrue();
    assertThat(putAll(flags, Transaction.MAX_OPERATIONS, "").commit().join()).isTrue();
    Transaction overflow = member.transaction().remove(other, "key 0").put(flags, "one more", "");
    assertRefusedAtOnce(overflow, "maxEntriesPerMap");
    assertThat(other.size()).isEqualTo(2);
    flags.remove("key 0").join();
    assertThat(overflow.commit().join()).isTrue();
    assertThat(other.size()).isEqualTo(1);
  }

  @Test
  void getLatestDoesNotSeeALaterTransaction() {
    for (int i = 0; i < 50; i++) {
      var unused = flags.put("a", "before");
      CompletableFuture<Optional<String>> read = flags.getLatest("a");
      member.transaction().put(flags, "a", "after").commit().join();
      assertThat(read.join()).contains("before");
    }
  }

  @Test
  void localReadsNeverSeeAPartOfATransaction() {
    putAll(flags, 500, "0").commit().join();
    AtomicBoolean writing = new AtomicBoolean(true);
    CompletableFuture<Void> reader =
        CompletableFuture.runAsync(
            () -> {
              while (writing.get()) {
                assertThat(flags.stream().map(Map.Entry::getValue).distinct().count()).isEqualTo(1);
                for (int i = 0; i < 200; i++) {
                  int first = Integer.parseInt(flags.get("key 0").orElseThrow());
                  assertThat(Integer.parseInt(flags.get("key 499").orElseThrow()))
                      .isGreaterThanOrEqualTo(first);
                  assertThat(other.size() % 400).isZero();
                }
              }
            });
    for (int round = 1; round <= 200; round++) {
      Transaction transaction = putAll(flags, 500, "" + round);
      for (int i = 0; i < 400; i++) {
        transaction =
            round % 2 == 1 ? transaction.put(other, "" + i, "") : transaction.remove(other, "" + i);
      }
      assertThat(transaction.commit().join()).isTrue();
    }
    writing.set(false);
    reader.join();
  }

  @Test
  void watchersThatStartDuringWritesSeeNoGapAndReachTheFinalState() {
    putAll(flags, 500, "initial").commit().join();
    List<Map<String, String>> copies = new CopyOnWriteArrayList<>();
    AtomicInteger gaps = new AtomicInteger();
    for (int round = 0; round < 30; round++) {
      var unusedWrite =
          putAll(flags, 500 - 3 * round, "" + round).remove(flags, "key " + (499 - round)).commit();
      Map<String, String> copy = new ConcurrentHashMap<>();
      copies.add(copy);
      flags.watch(
          change -> {
            if (!change.before().equals(Optional.ofNullable(copy.get(change.key())))) {
              gaps.incrementAndGet();
            }
            copy.compute(change.key(), (key, old) -> change.after().orElse(null));
          });
    }
    flags.put("last", "write").join();

    Map<String, String> expected = contents(member);
    assertThat(expected).hasSize(471);
    await(() -> copies.stream().allMatch(expected::equals));
    assertThat(gaps).hasValue(0);
  }

  @Test
  void blockedWatcherReceivesTheEntriesAndThenCoalescedChanges() {
    putAll(flags, 3, "initial").commit().join();
    CompletableFuture<Void> unblock = new CompletableFuture<>();
    List<MapChange<String, String>> changes = new CopyOnWriteArrayList<>();
    flags.watch(
        change -> {
          unblock.join();
          changes.add(change);
        });
    IntStream.range(0, 200).forEach(i -> flags.put("key 0", i + "x".repeat(60_000)).join());
    member.transaction().put(flags, "key 0", "final").remove(flags, "key 1").commit().join();
    unblock.complete(null);

    await(() -> changes.stream().anyMatch(change -> change.after().isEmpty()));
    assertThat(changes.subList(0, 3))
        .allMatch(
            change -> change.before().isEmpty() && change.after().equals(Optional.of("initial")));
    assertThat(changes.size()).isLessThan(200);
    assertThat(changes.get(changes.size() - 2).after()).contains("final");
  }
}
