package io.ssyncd.embed;

import static io.ssyncd.embed.LeaseTest.LONG;
import static io.ssyncd.embed.LeaseTest.SHORT;
import static io.ssyncd.embed.LeaseTest.awaitLease;
import static io.ssyncd.embed.RecoveryRig.await;
import static io.ssyncd.embed.RecoveryRig.map;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.channels.spi.AbstractInterruptibleChannel;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Tag("library")
@Timeout(120)
class ExclusiveJobTest {
  private final BlockingQueue<String> events = new LinkedBlockingQueue<>();

  private void awaitInterrupt(String member) {
    events.add("start " + member);
    try {
      new CountDownLatch(1).await();
    } catch (InterruptedException expected) {
      events.add("interrupt " + member);
    }
  }

  private Subscription compete(ClusterMember member, Duration timeToLive) {
    return member.runExclusively("job", timeToLive, lease -> awaitInterrupt(member.name()));
  }

  @Test
  void jobIsInterruptedBeforeItsSuccessorStartsAndCompetesAgain() throws InterruptedException {
    try (TestCluster cluster = TestCluster.start()) {
      compete(cluster.member("n1"), SHORT);
      assertThat(events.take()).isEqualTo("start n1");
      Subscription second = compete(cluster.member("n2"), LONG);

      cluster.isolate("n1");
      assertThat(events.take()).isEqualTo("interrupt n1");
      assertThat(events.take()).isEqualTo("start n2");

      cluster.reconnect("n1");
      second.close();
      assertThat(events.take()).isEqualTo("interrupt n2");
      assertThat(events.take()).isEqualTo("start n1");

      compete(cluster.member("n3"), LONG);
      cluster.crash("n1");
      assertThat(events.take()).isEqualTo("interrupt n1");
      assertThat(events.take()).isEqualTo("start n3");
    }
  }

  @Test
  void closingMemberKeepsTheLeaseUntilItsJobHasReturned() throws InterruptedException {
    try (TestCluster cluster = TestCluster.start()) {
      ClusterMember holder = cluster.awaitLeader();
      ClusterMember other = LeaseTest.otherThan(cluster, holder);
      holder.runExclusively(
          "job",
          LONG,
          lease -> {
            awaitInterrupt("holder");
            boolean saved =
                holder
                    .transaction()
                    .ifHeld(lease)
                    .put(map(holder), "checkpoint", "7")
                    .commit()
                    .join();
            events.add("valid " + lease.isValid() + ", saved " + saved);
          });
      assertThat(events.take()).isEqualTo("start holder");
      other.runExclusively(
          "job",
          LONG,
          lease -> awaitInterrupt("from " + map(other).get("checkpoint").orElse("nothing")));

      cluster.stop(holder.name());
      assertThat(events.take()).isEqualTo("interrupt holder");
      assertThat(events.take()).isEqualTo("valid false, saved true");
      assertThat(events.take()).isEqualTo("start from 7");
    }
  }

  @Test
  void leaseOfAJobThatDoesNotReturnExpiresInsteadOfBeingReleased() throws InterruptedException {
    CompletableFuture<Void> unblock = new CompletableFuture<>();
    try (TestCluster cluster =
        TestCluster.start(3, (name, builder) -> builder.requestTimeout(SHORT))) {
      for (Duration timeToLive : List.of(SHORT, LONG)) {
        cluster
            .member("n1")
            .runExclusively(
                timeToLive.toString(),
                timeToLive,
                lease -> {
                  events.add("start");
                  unblock.join();
                });
        assertThat(events.take()).isEqualTo("start");
      }
      Subscription closed =
          cluster
              .member("n2")
              .runExclusively(
                  "closed",
                  SHORT,
                  lease -> {
                    events.add("start");
                    unblock.join();
                  });
      assertThat(events.take()).isEqualTo("start");
      closed.close();
      assertThat(cluster.member("n3").tryAcquire("closed", LONG).join()).isEmpty();
      cluster.stop("n1");
      cluster.awaitLeader();
      assertThat(awaitLease(cluster.member("n3"), "closed").isValid()).isTrue();

      assertThat(awaitLease(cluster.member("n2"), SHORT.toString()).isValid()).isTrue();
      assertThat(cluster.member("n2").tryAcquire(LONG.toString(), LONG).join()).isEmpty();
    } finally {
      unblock.complete(null);
    }
  }

  /** An interrupt closes a thread's channel, and waits while the channel's disk hangs. */
  private static final class HangingChannel extends AbstractInterruptibleChannel {
    final CompletableFuture<Void> diskResponds = new CompletableFuture<>();

    void force() {
      begin();
      diskResponds.join();
    }

    @Override
    protected void implCloseChannel() {
      diskResponds.join();
    }
  }

  @Test
  void jobThatHangsInAChannelDelaysNoOtherJob() throws InterruptedException {
    HangingChannel channel = new HangingChannel();
    try (TestCluster cluster = TestCluster.start(1, (name, builder) -> {})) {
      ClusterMember member = cluster.member("n1");
      Subscription hanging = member.runExclusively("hanging", LONG, lease -> channel.force());
      await(() -> channel.diskResponds.getNumberOfDependents() == 1);
      hanging.close();
      await(() -> channel.diskResponds.getNumberOfDependents() == 2);

      CompletableFuture<Subscription> own = new CompletableFuture<>();
      own.complete(
          member.runExclusively(
              "job",
              LONG,
              lease -> {
                own.join().close();
                awaitInterrupt("itself");
              }));
      assertThat(events.take()).isEqualTo("start itself");
      assertThat(events.take()).isEqualTo("interrupt itself");
      assertThat(awaitLease(member, "job").isValid()).isTrue();
    } finally {
      channel.diskResponds.complete(null);
    }
  }

  @Test
  void failingJobBacksOffAndAJobCanCloseItsOwnMember() {
    try (TestCluster cluster =
        TestCluster.start(1, (name, builder) -> builder.requestTimeout(LONG))) {
      ClusterMember member = cluster.member("n1");
      List<Long> starts = new CopyOnWriteArrayList<>();
      Subscription failing =
          member.runExclusively(
              "failing",
              LONG,
              lease -> {
                starts.add(System.nanoTime());
                throw new AssertionError("This job always fails.");
              });
      await(() -> starts.size() >= 3);
      failing.close();
      // These are lower bounds, which a slow host cannot break.
      assertThat(Duration.ofNanos(starts.get(1) - starts.get(0)))
          .isGreaterThanOrEqualTo(Duration.ofMillis(500));
      assertThat(Duration.ofNanos(starts.get(2) - starts.get(1)))
          .isGreaterThanOrEqualTo(Duration.ofSeconds(1));

      CompletableFuture<Boolean> validAfterClose = new CompletableFuture<>();
      member.runExclusively(
          "closing",
          LONG,
          lease -> {
            member.close();
            validAfterClose.complete(lease.isValid());
          });
      assertThat(validAfterClose.join()).isFalse();
    }
  }
}
