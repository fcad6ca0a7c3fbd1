package io.ssyncd.node.base;

import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.log.LogListener;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.LoopbackCluster;
import io.ssyncd.log.LoopbackLog;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.Role;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Feed;
import io.ssyncd.table.state.SessionTable;
import java.nio.file.Path;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class ProposerTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private final SessionTable table = new SessionTable();
  private final NodeLoop timer = time.runtime().newLoop("ssyncd-test");
  private LoopbackCluster cluster;
  private Proposer proposer;

  @BeforeEach
  void startCluster() {
    cluster = new LoopbackCluster(directory, "a");
    LoopbackLog log = cluster.log(time.runtime(), "a");
    log.start(table, new NoOpLogListener());
    cluster.elect("a");
    proposer =
        new Proposer(
            time.runtime(),
            log,
            table,
            TestCluster.gate(time.runtime(), log, table)::requireSupportedByAllMembers,
            timer,
            NodeTuning.defaults());
  }

  @AfterEach
  void closeCluster() {
    proposer.close();
    timer.close();
    cluster.close();
  }

  private static byte[] startFeedEntry(String farm) {
    return EntryCodec.encode(
        new Entry.Command(UUID.randomUUID(), new Entry.Operation.StartFeed(Feed.farm(farm))));
  }

  @Test
  void retriesSameEntryWhenProposalOrResponseIsLost() throws Exception {
    cluster.loseProposals("a", 2);
    cluster.dropResponses("a", 1);
    byte[] entry = startFeedEntry("f1");
    assertThat(proposer.commit(entry, AWAIT_TIMEOUT).outcome()).isEqualTo(Outcome.DUPLICATE);
    assertThat(cluster.entries()).containsExactly(entry, entry);
    assertThat(table.startedFeeds()).containsExactly(Feed.farm("f1"));
  }

  @Test
  void timeoutMessageSaysTheEntryMayStillCommit() {
    cluster.holdProposals("a");
    assertThatExceptionOfType(LogUnavailableException.class)
        .isThrownBy(() -> proposer.commit(startFeedEntry("f1"), Duration.ofMillis(20)))
        .withMessageContaining("may still");
    cluster.releaseProposals("a");
    assertThat(time.awaitDone(table.awaitApplied(1))).succeedsWithin(Duration.ZERO);
  }

  @Test
  void cancelledProposalIsNotRetried() throws Exception {
    cluster.loseProposals("a", 3);
    AtomicInteger attempts = new AtomicInteger();
    CompletableFuture<?> open =
        proposer.proposeAndRetryWhile(
            () -> attempts.incrementAndGet() <= 3, "it", startFeedEntry("f1"));
    assertThat(time.awaitDone(open)).failsWithin(Duration.ZERO);
    assertThat(open).isCancelled();
    byte[] next = startFeedEntry("f2");
    assertThat(proposer.commit(next, AWAIT_TIMEOUT).index()).isEqualTo(1);
    assertThat(cluster.entries()).containsExactly(next);
  }

  @Test
  void oversizedEntryFailsImmediately() {
    CompletableFuture<?> tooLarge =
        proposer.propose(new byte[proposer.maxEntryBytes() + 1], AWAIT_TIMEOUT);
    assertThat(tooLarge)
        .failsWithin(Duration.ZERO)
        .withThrowableOfType(ExecutionException.class)
        .withCauseInstanceOf(IllegalArgumentException.class);
  }

  /** Regression test: a restore or purge kept retrying for 30 seconds during shutdown. */
  @Test
  void closeFailsPendingAndNewProposals() throws Exception {
    cluster.holdProposals("a");
    CompletableFuture<?> pending = proposer.propose(startFeedEntry("f1"), AWAIT_TIMEOUT);
    proposer.close();
    for (CompletableFuture<?> each :
        new CompletableFuture<?>[] {
          pending, proposer.propose(startFeedEntry("f2"), AWAIT_TIMEOUT)
        }) {
      assertThatExceptionOfType(ExecutionException.class)
          .isThrownBy(() -> each.get(0, TimeUnit.SECONDS))
          .withCauseInstanceOf(LogUnavailableException.class)
          .withMessageContaining("shutting down");
    }
    assertThat(cluster.heldProposalCount("a")).isEqualTo(1);
  }

  private static final class NoOpLogListener implements LogListener {
    @Override
    public void roleChanged(Role role, long term) {}

    @Override
    public void leaderChanged(@Nullable String leader, long term) {}

    @Override
    public void halted(String reason) {}
  }
}
