package io.ssyncd.source.readiness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.table.TableView;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ReadinessPollerTest {
  private static final Readiness MISSING = Readiness.unavailable("missing");

  private final TableView table = new InMemoryReplicatedState().table();
  private final BlockingQueue<ReadinessPoller.Check> results = new LinkedBlockingQueue<>();
  private final Semaphore begun = new Semaphore(0);
  private ReadinessPoller poller = poller(Duration.ofHours(1));

  private ReadinessPoller poller(Duration timeout) {
    return new ReadinessPoller(
        MemberRuntime.system(),
        "the maps",
        Duration.ofMillis(1),
        timeout,
        ReadinessPoller.PAUSE_TO_CPU_RATIO,
        current -> {
          begun.release();
          return results.take().run(current);
        });
  }

  @AfterEach
  void close() {
    poller.close();
    results.add(current -> Readiness.READY);
  }

  private Readiness start() throws InterruptedException {
    Readiness first = poller.currentReadiness(table);
    begun.acquire();
    return first;
  }

  /**
   * Completes the running readiness check with the given outcome, waits until the next check
   * begins, and returns the reported readiness.
   */
  private Readiness completeCheckWith(ReadinessPoller.Check result) throws InterruptedException {
    results.add(result);
    begun.acquire();
    return poller.currentReadiness(table);
  }

  @Test
  void becomesUnreadyAfterTwoFailedChecksAndReadyAfterOneSuccess() throws Exception {
    assertThat(start().state()).isEqualTo(Readiness.State.CATCHING_UP);
    assertThat(completeCheckWith(current -> Readiness.READY)).isEqualTo(Readiness.READY);
    assertThat(completeCheckWith(current -> MISSING)).isEqualTo(Readiness.READY);
    assertThat(completeCheckWith(current -> MISSING)).isEqualTo(MISSING);
    assertThat(completeCheckWith(current -> Readiness.READY)).isEqualTo(Readiness.READY);
  }

  @Test
  void reportsNotReadyWhenCheckThrowsAndKeepsPolling() throws Exception {
    start();
    ReadinessPoller.Check unreadable =
        current -> {
          throw new IOException("denied");
        };
    ReadinessPoller.Check broken =
        current -> {
          throw new IllegalStateException("a session key");
        };
    assertThat(completeCheckWith(unreadable))
        .isEqualTo(Readiness.notReady("the check of the maps failed; see the log"));
    assertThat(completeCheckWith(broken).reason()).contains("failed").doesNotContain("session key");
    assertThat(completeCheckWith(current -> Readiness.READY)).isEqualTo(Readiness.READY);
  }

  @Test
  void reportsNotReadyWhenCheckHangs() throws Exception {
    poller = poller(Duration.ofMillis(50));
    start();
    await()
        .untilAsserted(
            () -> assertThat(poller.currentReadiness(table).reason()).contains("does not finish"));
  }
}
