package io.ssyncd.embed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.node.Intake;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("library")
class ReplicatedMapTest {
  private static ReplicatedMap<String, String> flags(ClusterMember member) {
    return member.map("flags", Codec.UTF8, Codec.UTF8);
  }

  private static ClusterMember follower(TestCluster cluster) {
    ClusterMember leader = cluster.awaitLeader();
    return cluster.members().stream().filter(each -> each != leader).findFirst().orElseThrow();
  }

  private static void await(Callable<Boolean> condition) {
    Awaitility.await().atMost(Duration.ofSeconds(60)).until(condition);
  }

  private static void assertRefusedAtOnce(CompletableFuture<?> write, String limit) {
    assertThat(write).isCompletedExceptionally();
    assertThatThrownBy(write::join)
        .cause()
        .isInstanceOf(NotAppliedException.class)
        .hasMessageContaining(limit);
  }

  private static MapChange<String, String> change(String key, String before, String after) {
    return new MapChange<>(key, Optional.ofNullable(before), Optional.ofNullable(after));
  }

  @Test
  void operationsOnAFollowerReachListenersAndSurviveACrashOfAllMembers() {
    try (TestCluster cluster = TestCluster.start()) {
      List<MapChange<String, String>> changes = new CopyOnWriteArrayList<>();
      flags(cluster.awaitLeader()).onChange(changes::add);
      ReplicatedMap<String, String> flags = flags(follower(cluster));

      assertThat(flags.putIfAbsent("a", "1").join()).isTrue();
      assertThat(flags.get("a")).contains("1");
      assertThat(flags.putIfAbsent("a", "2").join()).isFalse();
      assertThat(flags.replace("a", "2", "3").join()).isFalse();
      assertThat(flags.replace("a", "1", "3").join()).isTrue();
      assertThat(flags.remove("a", "1").join()).isFalse();
      assertThat(flags.remove("a", "3").join()).isTrue();
      assertThat(flags.remove("a").join()).isFalse();
      flags.put("", "").join();
      flags.put("brief", "x", Duration.ofMillis(1)).join();
      await(() -> changes.size() == 6);
      assertThat(changes)
          .containsExactly(
              change("a", null, "1"),
              change("a", "1", "3"),
              change("a", "3", null),
              change("", null, ""),
              change("brief", null, "x"),
              change("brief", "x", null));

      List.of("n1", "n2", "n3").forEach(cluster::crash);
      assertThatThrownBy(() -> flags.get("")).isInstanceOf(IllegalStateException.class);
      List.of("n1", "n2").forEach(cluster::restart);
      assertThat(flags(cluster.awaitLeader())).containsExactly(Map.entry("", ""));
      assertThat(cluster.member("n1").map("other", Codec.UTF8, Codec.LONG).size()).isZero();
    }
  }

  @Test
  void isolatedLeaderDistinguishesUnknownFromNotApplied() {
    try (TestCluster cluster =
        TestCluster.start(3, (name, builder) -> builder.requestTimeout(Duration.ofSeconds(2)))) {
      ClusterMember leader = cluster.awaitLeader();
      AtomicReference<Leadership> seen = new AtomicReference<>();
      leader.onLeadershipChange(seen::set);
      await(() -> seen.get() != null && seen.get().isLocal());
      cluster.isolate(leader.name());
      CompletableFuture<Void> sent = flags(leader).put("sent", "1");
      await(() -> seen.get().leader().isEmpty());
      CompletableFuture<Void> held = flags(leader).put("held", "1");

      assertThatThrownBy(flags(leader).getLatest("sent")::join)
          .hasCauseInstanceOf(ClusterUnavailableException.class);
      assertThatThrownBy(sent::join).hasCauseInstanceOf(OutcomeUnknownException.class);
      assertThatThrownBy(held::join)
          .hasCauseInstanceOf(NotAppliedException.class)
          .hasMessageContaining("2000 ms (there is no quorum");
      cluster.reconnect(leader.name());
      cluster.awaitLeader();
      assertThat(flags(leader).get("held")).isEmpty();
      await(() -> seen.get().leader().isPresent());
    }
  }

  @Test
  void laggingMemberReportsTheChangesInASnapshot() {
    try (TestCluster cluster = TestCluster.start()) {
      ClusterMember lagging = follower(cluster);
      flags(lagging).put("gone", "1").join();
      Map<String, String> copy = new ConcurrentHashMap<>();
      AtomicInteger calls = new AtomicInteger();
      flags(lagging)
          .watch(
              each -> {
                calls.incrementAndGet();
                copy.compute(each.key(), (key, old) -> each.after().orElse(null));
              });
      await(() -> copy.containsKey("gone"));
      cluster.isolate(lagging.name());
      ReplicatedMap<String, String> flags = flags(cluster.awaitLeader());
      flags.remove("gone").join();
      IntStream.range(0, 60).forEach(i -> flags.put("big", i + "x".repeat(60_000)).join());
      flags.put("big", "last", Duration.ofHours(1)).join();
      cluster.members().forEach(each -> each.raft.snapshot().join());
      cluster.reconnect(lagging.name());

      await(() -> copy.equals(Map.of("big", "last")));
      assertThat(calls).hasValueLessThan(60);
      await(
          () ->
              cluster.members().stream()
                      .map(each -> each.node().table().digest())
                      .distinct()
                      .count()
                  == 1);
    }
  }

  @Test
  void refusesWritesBeyondEachLimit() {
    try (TestCluster cluster =
        TestCluster.start(
            1, (name, builder) -> builder.maxEntriesPerMap(2).maxTotalBytes(100_000))) {
      ReplicatedMap<String, String> flags = flags(cluster.member("n1"));
      String key = "k".repeat(ReplicatedMap.MAX_KEY_BYTES);
      String value = "v".repeat(ReplicatedMap.MAX_VALUE_BYTES);
      flags.put(key, value).join();
      assertThat(flags.replace(key, value, value).join()).isTrue();

      assertRefusedAtOnce(flags.put(key + "k", ""), "limit is 1024");
      assertRefusedAtOnce(flags.put("", value + "v"), "limit is 61440");
      assertRefusedAtOnce(flags.put("second", value), "100000 bytes");
      flags.put("second", "").join();
      assertRefusedAtOnce(flags.put("third", ""), "2 entries");
      CompletableFuture.allOf(flags.remove("second"), flags.put("third", "")).join();
      assertThat(cluster.member("n1").node().status().queues())
          .contains(new NodeStatus.QueueStatus("map entries", 2, 2, 1));
      assertThatThrownBy(() -> flags.put("a", "b", Duration.ZERO).join())
          .hasMessageContaining("1 ms");
      assertThatThrownBy(() -> flags.get("\ud800")).hasMessageContaining("surrogate");
    }
  }

  @ParameterizedTest
  @CsvSource({"0, 16384, 16384 pending requests", "61440, 1091, 67108864 bytes"})
  void refusesTooManyPendingWrites(int valueBytes, int accepted, String limit) {
    try (TestCluster cluster =
        TestCluster.start(2, (name, builder) -> builder.requestTimeout(Duration.ofMinutes(5)))) {
      cluster.isolate("n1");
      ReplicatedMap<String, String> flags = flags(cluster.member("n1"));
      String value = "v".repeat(valueBytes);
      List<CompletableFuture<Void>> writes =
          IntStream.range(0, accepted).mapToObj(i -> flags.put("k", value)).toList();

      assertRefusedAtOnce(flags.put("k", value), limit);
      assertThat(writes).noneMatch(CompletableFuture::isDone);
      cluster.crash("n1");
      await(() -> writes.stream().allMatch(CompletableFuture::isCompletedExceptionally));
    }
  }

  @Test
  void blockedListenersAndContinuationsStallNothing() {
    CompletableFuture<Void> release = new CompletableFuture<>();
    try (TestCluster cluster = TestCluster.start(1, (name, builder) -> {})) {
      ReplicatedMap<String, String> flags = flags(cluster.member("n1"));
      List<String> seen = new CopyOnWriteArrayList<>();
      flags.onChange(
          each -> {
            release.join();
            seen.add(each.after().orElseThrow().strip());
          });
      Thread caller = Thread.currentThread();
      List<CompletableFuture<Void>> writes =
          IntStream.range(0, 10).mapToObj(i -> flags.put("k", "first")).toList();
      List<CompletableFuture<Void>> continuations =
          writes.stream()
              .map(
                  write ->
                      write.thenRun(
                          () -> {
                            flags.getLatest("k").join();
                            if (Thread.currentThread() != caller) {
                              release.join();
                            }
                          }))
              .toList();
      IntStream.rangeClosed(1, 200).forEach(i -> flags.put("k", i + " ".repeat(60_000)).join());
      release.complete(null);

      continuations.forEach(CompletableFuture::join);
      await(() -> seen.contains("200"));
      assertThat(seen).startsWith("first", "1", "2").hasSizeLessThan(200);
    } finally {
      release.complete(null);
    }
  }

  @Test
  void thousandsOfContinuationsCanWaitForTheMap() {
    try (TestCluster cluster = TestCluster.start(1, (name, builder) -> {})) {
      ReplicatedMap<String, String> flags = flags(cluster.member("n1"));
      List<CompletableFuture<Optional<String>>> reads =
          IntStream.range(0, 2000)
              .mapToObj(
                  i ->
                      flags
                          .put("k" + i, "v")
                          .thenApply(done -> readThroughTwoThreads(flags, "k" + i)))
              .toList();

      await(() -> reads.stream().allMatch(CompletableFuture::isDone));
      assertThat(reads).allMatch(read -> read.join().isPresent());
    }
  }

  private static Optional<String> readThroughTwoThreads(
      ReplicatedMap<String, String> map, String key) {
    return map.getLatest(key)
        .thenApply(
            first -> CompletableFuture.completedFuture(key).thenComposeAsync(map::getLatest).join())
        .join();
  }

  private static String[] threeMembersOn(String host) {
    return new String[] {"n1=" + host + ":7701", "n2=" + host + ":7702", "n3=" + host + ":7703"};
  }

  private static Function<String, ClusterMember.Builder> buildersFor(
      String[] members, Path directory) {
    return name ->
        ClusterMember.builder("c", name)
            .members(members)
            .directory(directory.resolve(name))
            .plainText();
  }

  @Test
  void editingTheMemberListFormsNoSecondClusterButAddMemberWorks(@TempDir Path directory)
      throws Exception {
    String host = "127.38.251." + (1 + ProcessHandle.current().pid() % 250);
    String[] all = threeMembersOn(host);
    Function<String, ClusterMember.Builder> builder = buildersFor(all, directory);
    Duration timeout = Duration.ofSeconds(60);
    try (ClusterMember alone = builder.apply("n1").members(all[0]).start()) {
      alone.awaitLeader(timeout);
      flags(alone).put("old", "1").join();
    }

    ClusterMember first = builder.apply("n1").start();
    try (first;
        ClusterMember second = builder.apply("n2").start();
        ClusterMember third = builder.apply("n3").start()) {
      first.awaitLeader(timeout);
      assertThat(first.node().status().warnings())
          .anyMatch(warning -> warning.code().equals("members-differ"));
      for (ClusterMember waiting : List.of(second, third)) {
        await(() -> waiting.node().status().warnings().toString().contains("refused"));
      }
      first.node().close();
      assertThatThrownBy(() -> third.awaitLeader(Duration.ofSeconds(8)))
          .hasMessageContaining("start that member again");

      try (ClusterMember restarted = builder.apply("n1").start()) {
        restarted.awaitLeader(timeout);
        restarted.node().addMember("n2", new LogConfig.MemberAddress(host, 7702)).join();
        second.awaitLeader(timeout);
        assertThat(flags(second).get("old")).contains("1");
      }
    }
  }

  @Test
  void majorityFormsAClusterAfterAMemberListIsCorrected(@TempDir Path directory) throws Exception {
    String host = "127.38.252." + (1 + ProcessHandle.current().pid() % 250);
    String[] all = threeMembersOn(host);
    Function<String, ClusterMember.Builder> builder = buildersFor(all, directory);
    try (ClusterMember second = builder.apply("n2").start()) {
      try (ClusterMember mistaken = builder.apply("n1").members(all[0], all[2]).start()) {
        await(() -> second.node().status().warnings().toString().contains("refused"));
        assertThat(mistaken.leadership().leader()).isEmpty();
      }
      try (ClusterMember corrected = builder.apply("n1").start()) {
        assertThat(corrected.awaitLeader(Duration.ofSeconds(60))).isIn("n1", "n2");
      }
    }
  }

  @Test
  void closeCommitsPendingWritesInCallOrder() {
    try (TestCluster cluster = TestCluster.start(1, (name, builder) -> {})) {
      ReplicatedMap<String, String> flags = flags(cluster.member("n1"));
      List<CompletableFuture<Void>> writes =
          IntStream.rangeClosed(1, 10_000).mapToObj(i -> flags.put("k", "v" + i)).toList();
      CompletableFuture<Optional<String>> earlierRead = flags.getLatest("other");
      CompletableFuture<Void> laterWrite = flags.put("other", "v");
      cluster.restart("n1");

      laterWrite.join();
      assertThat(earlierRead.join()).isEmpty();
      writes.forEach(CompletableFuture::join);
      assertRefusedAtOnce(flags.remove("k"), "closed");
      assertThat(flags(cluster.awaitLeader()).get("k")).contains("v10000");
    }
  }

  @Test
  void replicatesThroughAMinimalSourceAndSink() {
    OpaqueKey key = new OpaqueKey(new Scope(Kind.CUSTOM, "t"), Bytes.utf8("k"));
    AtomicReference<Intake> intake = new AtomicReference<>();
    Set<String> written = ConcurrentHashMap.newKeySet();
    SimpleSource source =
        new SimpleSource() {
          @Override
          public void start(Intake to) {
            intake.set(to);
            resync();
          }

          @Override
          public void stop() {}

          @Override
          public void resync() {
            intake.get().offer(new Mutation.Put(new OpaqueRecord(key, 1, Bytes.EMPTY)));
          }
        };
    try (TestCluster cluster =
        TestCluster.start(
            3,
            (name, builder) ->
                builder.replicate(
                    source,
                    order -> {
                      if (order.table().get(key) != null) {
                        written.add(name);
                      }
                      return List.of();
                    }))) {
      await(() -> written.contains(follower(cluster).name()));
      assertThat(cluster.awaitLeader().node().table().get(key)).isNotNull();
    }
  }

  @Test
  void builderNamesEachMistake(@TempDir Path directory) {
    ClusterMember.Builder builder = ClusterMember.builder("c", "n1");

    assertThatThrownBy(() -> builder.members("n1=localhost"))
        .hasMessageContaining("NAME=HOST:PORT");
    assertThatThrownBy(() -> builder.members("n1=[::1]:1", " n2 = [::1]:1"))
        .hasMessageContaining("repeats");
    assertThatThrownBy(builder.members("n2=127.0.0.1:1")::start)
        .hasMessageContaining("includes n1");
    assertThatThrownBy(builder.members("n1=127.0.0.1:1")::start).hasMessageContaining("directory");
    assertThatThrownBy(builder.directory(directory.resolve("data"))::start)
        .hasMessageContaining("plainText");
    assertThatThrownBy(builder.tls(directory)::start)
        .isInstanceOf(LogRefusedException.class)
        .hasMessageContaining(".crt");
  }
}
