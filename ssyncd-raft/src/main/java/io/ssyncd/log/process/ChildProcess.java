package io.ssyncd.log.process;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A program that {@link ProcessLauncher} started. Closing it kills the program unless {@link
 * #disableAutomaticKill} was called, so a try-with-resources block leaves nothing running when it
 * fails. Thread-safe.
 */
public final class ChildProcess implements AutoCloseable {
  private final Process process;

  /**
   * Finds the program's descendant processes. Null unless {@link
   * ProcessLauncher#trackDescendantsForLaterKill} was called.
   */
  private final @Nullable ProcessTracker tracker;

  /**
   * The timer for {@link #killAfter}. If the timeout expires, this future fails and the program is
   * killed. {@link #disableAutomaticKill} cancels the timer by completing the future normally.
   */
  private final CompletableFuture<Boolean> watchdog = new CompletableFuture<>();

  private volatile boolean released;

  ChildProcess(Process process, @Nullable ProcessTracker tracker) {
    this.process = process;
    this.tracker = tracker;
  }

  public Process process() {
    return process;
  }

  /**
   * Waits for the program to exit, and returns whether it exited within the timeout. This method
   * never kills the program.
   */
  public boolean awaitExit(Duration timeout) throws InterruptedException {
    return process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS);
  }

  /**
   * Kills the program after the timeout, unless {@link #disableAutomaticKill} or {@link #close} is
   * called first. The kill also unblocks a caller that is reading or writing one of the program's
   * pipes.
   */
  public void killAfter(Duration timeout) {
    var unused =
        watchdog
            .orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS)
            .exceptionally(
                expired -> {
                  // A kill can take a second, which must not delay the JDK's shared timer thread.
                  var unusedKill =
                      CompletableFuture.supplyAsync(this::tryKillWithTrackedDescendants);
                  return false;
                });
  }

  /**
   * Returns whether the timeout of {@link #killAfter} has expired. The result becomes true before
   * the program is killed.
   */
  public boolean hasKillTimeoutExpired() {
    return watchdog.isCompletedExceptionally();
  }

  /**
   * Sends SIGKILL to the program and its tracked descendants, and closes the program's pipes.
   *
   * @return false if a tracked process may still be running
   */
  public boolean tryKillWithTrackedDescendants() {
    if (tracker != null) {
      return tracker.kill(process);
    }
    process.destroyForcibly();
    return true;
  }

  /**
   * Kills the tracked descendants of a program that has exited. Its output remains readable.
   *
   * @return false if a tracked process may still be running
   */
  public boolean tryKillRemainingDescendants() {
    return tracker == null || tracker.tryKillAllOrphans();
  }

  /**
   * Cancels the kill timeout, and prevents {@link #close} from killing the program or its
   * descendants.
   */
  public void disableAutomaticKill() {
    released = true;
    watchdog.complete(true);
  }

  @Override
  public void close() {
    if (!released) {
      disableAutomaticKill();
      boolean unused = tryKillWithTrackedDescendants();
    }
  }
}
