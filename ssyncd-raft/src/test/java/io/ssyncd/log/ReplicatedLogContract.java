package io.ssyncd.log;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.internal.ClockOffset;
import io.ssyncd.log.internal.LogCursor;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.log.internal.LogSlice;
import io.ssyncd.log.internal.LoggedEntry;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Contract tests that every {@link ReplicatedLog} implementation must pass. A subclass creates the
 * logs under test.
 */
public abstract class ReplicatedLogContract {
  @TempDir Path directory;

  /**
   * Creates an unstarted log. An implementation that stores segment files should use small ones.
   */
  protected abstract ReplicatedLog create(LogConfig config);

  /** Stops the log abruptly, as if its process had crashed. */
  protected abstract void kill(ReplicatedLog log);

  LogCluster cluster(int members) throws Exception {
    return new LogCluster(directory, members, this::create, this::kill);
  }

  @Test
  void allMembersApplyEntryAtIndexReturnedToProposer() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Committed first = cluster.leader().propose("one");
      Committed second = cluster.followers().get(0).propose("two");
      assertThat(second.index()).isGreaterThan(first.index());
      cluster.awaitConvergence();
      for (Node node : cluster.all()) {
        assertThat(node.machine().appliedEntries())
            .containsExactly(
                new RecordingMachine.Applied(first.index(), "one"),
                new RecordingMachine.Applied(second.index(), "two"));
      }
    }
  }

  @Test
  void membersExchangeDirectRequestsOutsideTheLog() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node responder = cluster.followers().get(0);
      Node requester = cluster.followers().get(1);
      String name = responder.name();
      byte[] large = new byte[ReplicatedLog.MAX_TALK_BYTES];
      assertThatThrownBy(() -> requester.log().ask(name, new byte[1]).get(20, TimeUnit.SECONDS))
          .as("nobody answers yet")
          .isInstanceOf(ExecutionException.class)
          .hasCauseInstanceOf(LogUnavailableException.class);

      responder
          .log()
          .answer(
              (from, question) ->
                  question.length == 1
                      ? CompletableFuture.failedFuture(new IllegalStateException("no such thing"))
                      : CompletableFuture.completedFuture(
                          question.length == 2 ? from.getBytes(StandardCharsets.UTF_8) : question));
      assertThat(requester.log().ask(name, large).get(20, TimeUnit.SECONDS)).isEqualTo(large);
      assertThat(requester.log().ask(name, new byte[2]).get(20, TimeUnit.SECONDS))
          .asString(StandardCharsets.UTF_8)
          .isEqualTo(requester.name());
      assertThatThrownBy(() -> requester.log().ask(name, new byte[1]).get(20, TimeUnit.SECONDS))
          .hasCauseInstanceOf(LogUnavailableException.class)
          .hasMessageContaining("no such thing");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> requester.log().ask(name, new byte[large.length + 1]));
      assertThatThrownBy(() -> requester.log().ask("nobody", new byte[1]).get(20, TimeUnit.SECONDS))
          .hasCauseInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void proposalReturnsStateMachineOutcome() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      assertThat(cluster.leader().propose("new").outcome()).isEqualTo(Outcome.APPLIED);
      assertThat(cluster.leader().propose("duplicate").outcome()).isEqualTo(Outcome.DUPLICATE);
      assertThat(cluster.followers().get(0).propose("duplicate").outcome())
          .isEqualTo(Outcome.DUPLICATE);
    }
  }

  @Test
  void entriesAreCommittedInTheOrderOfTheCalls() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      List<CompletableFuture<Committed>> all = new ArrayList<>();
      List<String> expected = IntStream.range(0, 50).mapToObj(i -> "entry " + i).toList();
      Node leader = cluster.leader();
      expected.forEach(entry -> all.add(leader.proposeAsync(entry)));
      long last = 0;
      for (CompletableFuture<Committed> one : all) {
        long index = one.get(10, TimeUnit.SECONDS).index();
        assertThat(index).isGreaterThan(last);
        last = index;
      }
      cluster.awaitConvergence();
      assertThat(cluster.leader().machine().entries()).isEqualTo(expected);
    }
  }

  @Test
  void acceptsEntryAtSizeLimitAndRejectsLargerOne() throws Exception {
    try (LogCluster cluster = cluster(1).startAll()) {
      ReplicatedLog log = cluster.leader().log();
      assertThat(log.maxEntryBytes()).isGreaterThan(128 * 1024);
      assertThatIllegalArgumentException()
          .isThrownBy(() -> log.propose(new byte[log.maxEntryBytes() + 1]))
          .withMessageContaining(String.valueOf(log.maxEntryBytes()));
      log.propose(new byte[log.maxEntryBytes()]).get(10, TimeUnit.SECONDS);
      log.propose(new byte[0]).get(10, TimeUnit.SECONDS);
      assertThat(cluster.leader().machine().size()).isEqualTo(2);
    }
  }

  @Test
  void rejectsProposalWhenQueueIsFull() throws Exception {
    try (LogCluster cluster = cluster(3)) {
      Node alone = cluster.start("m1");
      List<CompletableFuture<Committed>> all = new ArrayList<>();
      for (int i = 0; i < ReplicatedLog.MAX_WAITING + 10; i++) {
        all.add(alone.proposeAsync("entry"));
      }
      assertThatThrownBy(() -> all.get(all.size() - 1).get(1, TimeUnit.SECONDS))
          .isInstanceOf(ExecutionException.class)
          .hasCauseInstanceOf(RejectedExecutionException.class)
          .hasMessageContaining(String.valueOf(ReplicatedLog.MAX_WAITING));
      assertThat(all.get(0)).isNotCompletedExceptionally();
    }
  }

  @Test
  void followerSeesAllCommittedEntriesAfterReadBarrier() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node leader = cluster.leader();
      Node follower = cluster.followers().get(0);
      for (int i = 0; i < 50; i++) {
        Committed committed = leader.propose("entry " + i);
        long barrier = follower.log().barrier().get(10, TimeUnit.SECONDS);
        assertThat(barrier).isGreaterThanOrEqualTo(committed.index());
        assertThat(follower.machine().entries()).contains("entry " + i);
        assertThat(follower.log().status().appliedIndex()).isGreaterThanOrEqualTo(barrier);
      }
    }
  }

  @Test
  void readBarrierCompletesWhenLogIsEmpty() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      assertThat(cluster.followers().get(0).log().barrier().get(10, TimeUnit.SECONDS)).isZero();
    }
  }

  @Test
  void proposalsContinueAfterLeaderCrash() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node old = cluster.leader();
      List<String> acknowledged = new ArrayList<>();
      for (int i = 0; i < 20; i++) {
        old.propose("before " + i);
        acknowledged.add("before " + i);
      }
      Node survivor = cluster.followers().get(0);
      cluster.kill(old.name());
      for (int i = 0; i < 20; i++) {
        survivor.propose("after " + i);
        acknowledged.add("after " + i);
      }
      assertThat(cluster.leader().name()).isNotEqualTo(old.name());
      cluster.awaitConvergence();
      assertThat(survivor.machine().entries()).isEqualTo(acknowledged);
    }
  }

  @Test
  void anotherMemberTakesOverWhenLeaderShutsDown() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node old = cluster.leader();
      old.propose("one");
      cluster.stop(old.name());
      old.log().close();
      assertThat(old.log().status().role()).isEqualTo(Role.INACTIVE);
      assertThat(cluster.leader().propose("two").outcome()).isEqualTo(Outcome.APPLIED);
      assertThatExceptionOfType(ExecutionException.class)
          .isThrownBy(() -> old.propose("three"))
          .withCauseInstanceOf(LogUnavailableException.class);
    }
  }

  @Test
  void restartedMemberCatchesUpFromLog() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      cluster.leader().propose("with all");
      String away = cluster.followers().get(0).name();
      cluster.kill(away);
      for (int i = 0; i < 100; i++) {
        cluster.leader().propose("without " + i);
      }
      Node back = cluster.start(away);
      cluster.awaitConvergence();
      assertThat(back.machine().size()).isEqualTo(101);
    }
  }

  @Test
  void cursorReadsCommittedEntriesWithTimestamps() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      long before = System.currentTimeMillis();
      cluster.leader().propose("one");
      cluster.followers().get(0).propose("two");
      cluster.awaitConvergence();
      for (Node node : cluster.all()) {
        List<LoggedEntry> read = LogCluster.read(node.log());
        assertThat(read)
            .map(e -> new RecordingMachine.Applied(e.index(), new String(e.entry(), UTF_8)))
            .isEqualTo(node.machine().appliedEntries());
        assertThat(read)
            .map(LoggedEntry::atMs)
            .allMatch(at -> at >= before - 1000 && at <= System.currentTimeMillis() + 1000);
      }
    }
  }

  @Test
  void logCursorSkipsEntriesDeletedByCompaction() throws Exception {
    try (LogCluster cluster = cluster(1).startAll()) {
      Node node = cluster.leader();
      String large = "x".repeat(100_000);
      for (int i = 0; i < 40; i++) {
        node.propose(large + i);
      }
      try (LogCursor cursor = node.log().read()) {
        LogSlice first = cursor.next().get(10, TimeUnit.SECONDS);
        assertThat(first.begin()).isEqualTo(1);
        assertThat(first.end()).isFalse();
        node.log().snapshot().get(20, TimeUnit.SECONDS);
        node.propose("after");
        await()
            .atMost(LogCluster.TIMEOUT)
            .until(() -> LogCluster.firstIndex(node.log()) > first.next());
        LogSlice next = cursor.next().get(10, TimeUnit.SECONDS);
        assertThat(next.begin()).isGreaterThan(first.next());
        while (!next.end()) {
          next = cursor.next().get(10, TimeUnit.SECONDS);
        }
        assertThat(new String(last(next).entry(), UTF_8)).isEqualTo("after");
      }
      LogCursor late = node.log().read();
      cluster.kill(node.name());
      assertThatThrownBy(() -> late.next().get(20, TimeUnit.SECONDS))
          .isInstanceOf(ExecutionException.class);
    }
  }

  private static LoggedEntry last(LogSlice slice) {
    return slice.entries().get(slice.entries().size() - 1);
  }

  @Test
  void restartedMemberCatchesUpFromSnapshot() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      String away = cluster.followers().get(0).name();
      cluster.kill(away);
      String large = "x".repeat(100_000);
      for (int i = 0; i < 40; i++) {
        cluster.leader().propose(large + i);
      }
      for (Node node : cluster.all()) {
        node.log().snapshot().get(20, TimeUnit.SECONDS);
        assertThat(node.machine().snapshotCount()).isPositive();
      }
      cluster.leader().propose("after");
      Node back = cluster.start(away);
      cluster.awaitConvergence();
      assertThat(back.machine().restoreCount()).isPositive();
      assertThat(back.machine().size()).isEqualTo(41);
      assertThat(back.propose("of the one that is back").outcome()).isEqualTo(Outcome.APPLIED);
    }
  }

  @Test
  void clusterRestartedFromSnapshotKeepsAllEntries() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      for (int i = 0; i < 20; i++) {
        cluster.leader().propose("before " + i);
      }
      cluster.awaitConvergence();
      for (Node node : cluster.all()) {
        node.log().snapshot().get(20, TimeUnit.SECONDS);
      }
      cluster.leader().propose("after");
      cluster.awaitConvergence();
      List<RecordingMachine.Applied> before = cluster.leader().machine().appliedEntries();
      cluster.names().forEach(cluster::kill);
      cluster.startAll();
      for (Node node : cluster.all()) {
        assertThat(node.log().barrier().get(10, TimeUnit.SECONDS))
            .isEqualTo(before.get(before.size() - 1).index());
        assertThat(node.machine().restoreCount()).isPositive();
        assertThat(node.machine().appliedEntries()).isEqualTo(before);
      }
    }
  }

  @Test
  void idleMembersApplyAllCommittedEntries() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      cluster.leader().propose("one");
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () ->
                  cluster.all().stream()
                          .map(node -> node.log().status().appliedIndex())
                          .distinct()
                          .count()
                      == 1);
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () ->
                  cluster.all().stream()
                      .map(node -> node.log().status())
                      .allMatch(status -> status.appliedIndex() == status.commitIndex()));
    }
  }

  @Test
  void fullClusterRestartKeepsAllEntries() throws Exception {
    List<RecordingMachine.Applied> before;
    try (LogCluster cluster = cluster(3).startAll()) {
      for (int i = 0; i < 50; i++) {
        cluster.leader().propose("entry " + i);
      }
      cluster.awaitConvergence();
      before = cluster.leader().machine().appliedEntries();
      cluster.names().forEach(cluster::kill);
      cluster.startAll();
      long barrier = cluster.followers().get(0).log().barrier().get(10, TimeUnit.SECONDS);
      assertThat(barrier).isEqualTo(before.get(49).index());
      cluster.awaitConvergence();
      assertThat(cluster.leader().machine().appliedEntries()).isEqualTo(before);
    }
  }

  @Test
  void leaderAndFollowerCanBothRequestLeadershipTransfer() throws Exception {
    try (LogCluster cluster = cluster(3).withLongElectionTimeout().startAll()) {
      Node first = cluster.leader();
      Node second = cluster.followers().get(0);
      first.log().transfer(second.name()).get(10, TimeUnit.SECONDS);
      assertThat(first.log().status().leader()).isEqualTo(second.name());
      second.propose("one");
      // A member that is neither the leader nor the target requests the leadership transfer.
      Node third =
          cluster.all().stream()
              .filter(node -> !node.equals(first) && !node.equals(second))
              .findFirst()
              .get();
      // The quorum did not need this member, so it may still take the first one for the leader.
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(() -> second.name().equals(third.log().status().leader()));
      third.log().transfer(first.name()).get(10, TimeUnit.SECONDS);
      assertThat(third.log().status().leader()).isEqualTo(first.name());
      first.propose("two");
      // A follower requests a leadership transfer to itself.
      third.log().transfer(third.name()).get(10, TimeUnit.SECONDS);
      third.propose("three");
      assertThat(cluster.leader()).isSameAs(third);
      assertThat(third.machine().entries()).containsExactly("one", "two", "three");
    }
  }

  @Test
  void transferToUnknownOrDeadMemberFails() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node leader = cluster.leader();
      assertThatThrownBy(() -> leader.log().transfer("nobody").get(10, TimeUnit.SECONDS))
          .hasMessageContaining("nobody");
      String away = cluster.followers().get(0).name();
      cluster.kill(away);
      assertThatThrownBy(() -> leader.log().transfer(away).get(10, TimeUnit.SECONDS))
          .hasCauseInstanceOf(LogUnavailableException.class);
      leader.propose("still there");
    }
  }

  @Test
  void loneMemberStartsAndReportsNoQuorum() throws Exception {
    try (LogCluster cluster = cluster(3)) {
      Node alone = cluster.start("m2");
      LogStatus status = alone.log().status();
      assertThat(status.quorum()).isFalse();
      assertThat(status.role()).isEqualTo(Role.CANDIDATE);
      assertThat(status.leader()).isNull();
      CompletableFuture<Committed> proposal = alone.proposeAsync("one");
      CompletableFuture<Long> barrier = alone.log().barrier();
      assertThatExceptionOfType(ExecutionException.class)
          .isThrownBy(() -> proposal.get(10, TimeUnit.SECONDS))
          .withCauseInstanceOf(LogUnavailableException.class);
      assertThatExceptionOfType(ExecutionException.class)
          .isThrownBy(() -> barrier.get(10, TimeUnit.SECONDS))
          .withCauseInstanceOf(LogUnavailableException.class);
    }
  }

  @Test
  void leaderReportsLossOfQuorumPromptly() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node leader = cluster.leader();
      leader.propose("one");
      cluster.followers().stream().map(Node::name).toList().forEach(cluster::kill);
      await().atMost(Duration.ofSeconds(5)).until(() -> !leader.log().status().quorum());
      assertThatThrownBy(() -> leader.log().barrier().get(10, TimeUnit.SECONDS))
          .hasCauseInstanceOf(LogUnavailableException.class);
    }
  }

  @Test
  void listenerReceivesEventsInOrderOnOneThread() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      Node leader = cluster.leader();
      Node follower = cluster.followers().get(0);
      long term = leader.log().status().term();
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () ->
                  leader.listener().events().contains("role LEADER " + term)
                      && follower
                          .listener()
                          .events()
                          .contains("leader " + leader.name() + " " + term)
                      && follower.listener().events().contains("role FOLLOWER " + term));
      cluster.kill(leader.name());
      Node next = cluster.leader();
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () -> next.listener().events().contains("role LEADER " + next.log().status().term()));
      for (Node node : cluster.all()) {
        assertThat(node.listener().threadCount()).isEqualTo(1);
        assertThat(terms(node.listener().events())).isSorted();
      }
    }
  }

  private static List<Long> terms(List<String> events) {
    return events.stream()
        .map(event -> Long.valueOf(event.substring(event.lastIndexOf(' ') + 1)))
        .toList();
  }

  @Test
  void everyMemberReceivesStatusMessagesOfAllMembers() throws Exception {
    try (LogCluster cluster = cluster(3).startAll()) {
      for (Node node : cluster.all()) {
        node.log().publish(("notice of " + node.name()).getBytes(StandardCharsets.UTF_8));
      }
      for (Node node : cluster.all()) {
        await()
            .atMost(LogCluster.TIMEOUT)
            .untilAsserted(
                () ->
                    assertThat(statusMessages(node))
                        .containsExactly("notice of m1", "notice of m2", "notice of m3"));
        for (LogMember member : node.log().members()) {
          assertThat(member.reachable()).isTrue();
          assertThat(member.address())
              .isEqualTo(cluster.config("m1").members().get(member.name()).text());
          ClockOffset clock = Objects.requireNonNull(member.clock());
          assertThat(clock.ahead()).isBetween(Duration.ofMillis(-50), Duration.ofMillis(50));
          assertThat(clock.ahead().abs()).isLessThan(clock.error().plusMillis(1));
        }
      }
      Node watcher = cluster.leader();
      String away = cluster.followers().get(0).name();
      cluster.kill(away);
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () ->
                  watcher.log().members().stream()
                      .noneMatch(member -> member.name().equals(away) && member.reachable()));
      cluster.start(away);
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(() -> watcher.log().members().stream().allMatch(LogMember::reachable));
    }
  }

  private static List<String> statusMessages(Node node) {
    return node.log().members().stream()
        .map(
            member ->
                member.notice() == null ? "-" : new String(member.notice(), StandardCharsets.UTF_8))
        .toList();
  }

  @Test
  void rejectsOversizedMemberStatusMessage() throws Exception {
    try (LogCluster cluster = cluster(1).startAll()) {
      ReplicatedLog log = cluster.leader().log();
      assertThatIllegalArgumentException()
          .isThrownBy(() -> log.publish(new byte[ReplicatedLog.MAX_NOTICE_BYTES + 1]));
      log.publish(new byte[ReplicatedLog.MAX_NOTICE_BYTES]);
    }
  }
}
