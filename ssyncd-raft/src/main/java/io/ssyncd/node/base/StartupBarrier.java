package io.ssyncd.node.base;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Determines, through a Raft read barrier, which log entries were committed before this daemon
 * started. Those entries are only being replayed. Thread-safe.
 */
public final class StartupBarrier {
  private static final Duration RETRY = Duration.ofMillis(250);
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final MemberRuntime runtime;
  private final ReplicatedLog raft;
  private final NodeLoop loop;
  private volatile long barrierIndex = Long.MAX_VALUE;

  public StartupBarrier(MemberRuntime runtime, ReplicatedLog raft, NodeLoop loop) {
    this.runtime = runtime;
    this.raft = raft;
    this.loop = loop;
  }

  /**
   * Retries until the barrier succeeds. Call after the log is open.
   *
   * @param onCaughtUp called once, on any thread
   */
  public void start(Runnable onCaughtUp) {
    CompletableFuture<Long> barrier;
    try {
      barrier = raft.barrier();
    } catch (RuntimeException e) {
      barrier = CompletableFuture.failedFuture(e);
    }
    var unused =
        runtime
            .orTimeout(barrier.copy(), TIMEOUT)
            .whenComplete(
                (index, error) -> {
                  if (error == null) {
                    barrierIndex = index;
                    onCaughtUp.run();
                  } else {
                    loop.execute(() -> loop.schedule(RETRY, () -> start(onCaughtUp)));
                  }
                });
  }

  /** Returns whether this member has applied the committed log once since its start. */
  public boolean isCaughtUp() {
    return barrierIndex != Long.MAX_VALUE;
  }

  /** Returns whether an entry may be a replayed one. Until the barrier succeeds, any entry may. */
  public boolean mayBeReplayed(long index) {
    return index <= barrierIndex;
  }
}
