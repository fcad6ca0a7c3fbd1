package io.ssyncd.log.atomix.storage;

import io.ssyncd.log.LogWarning;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.disk.FreeSpace.FreeSpaceLevel;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.space.DiskReserve;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pauses the Raft log while its disk is full, and resumes it when space returns. With a full disk,
 * Atomix would remain the leader without responding to requests.
 *
 * <p>A paused member has no Raft role. It neither votes, appends nor leads, and so it writes
 * nothing. To Raft it is a member that was cut off and has stepped down, which is safe at any
 * moment. Its replica, its probes and the direct requests between members keep working.
 *
 * <p>The log pauses when a periodic check finds less than the minimum, or when an append finds no
 * space first. A member that restarts after a failed write starts paused. The pause begins and ends
 * only on the Raft thread, or before that thread runs.
 */
public final class DiskSpaceMonitor implements Runnable {
  private static final Logger log = LoggerFactory.getLogger(DiskSpaceMonitor.class);

  /** Exceeds what one append allocates. */
  private static final int TRIAL_BYTES = 2 << 20;

  private final FreeSpace space;
  private final Runnable transferLeadership;
  private final AtomicBoolean handingOver = new AtomicBoolean();
  private volatile Executor raftThread = Runnable::run;
  private volatile Runnable updateRole = () -> {};
  private volatile Runnable postponedRepair = () -> {};
  private volatile @Nullable String lowSpaceWarning;
  private volatile long earliestResumeNanos = System.nanoTime();

  /** Describes the disk while the log is paused, and is null otherwise. */
  private volatile @Nullable String pauseCause;

  /** Why the last write failed although the disk reports enough space, as with a quota. */
  private volatile @Nullable String writeFailure;

  /**
   * Starts paused if the disk is already full.
   *
   * @param transferLeadership tries to transfer leadership to another member, and may block for
   *     seconds
   */
  public DiskSpaceMonitor(FreeSpace space, Runnable transferLeadership) {
    this.space = space;
    this.transferLeadership = transferLeadership;
    FreeSpace.Measurement now = measure();
    if (now != null && now.level() == FreeSpaceLevel.BELOW_MINIMUM) {
      pause(space.describeFreeAndRequiredSpace(now.freeBytes()));
    }
  }

  /**
   * The pause with which a member restarts after a failed write.
   *
   * @param minimum limits the rate of restarts if the disk accepts a trial file but not the log
   */
  public record InitialPause(String writeFailure, Duration minimum) {}

  /** Call before the log's files are opened. */
  public void startPaused(InitialPause initial) {
    writeFailure = initial.writeFailure();
    earliestResumeNanos = System.nanoTime() + initial.minimum().toNanos();
    pause(describeWriteFailure());
  }

  /**
   * @param roleUpdater makes the Raft role agree with {@link #isPaused}
   */
  public void attach(Executor thread, Runnable roleUpdater) {
    updateRole = roleUpdater;
    raftThread = thread;
  }

  /** The repair runs once, on the Raft thread, before the member takes up its role. */
  void beforeFirstResume(Runnable repair) {
    postponedRepair = repair;
  }

  public boolean isPaused() {
    return pauseCause != null;
  }

  /** Returns a clause that says why the log is paused, or null if it is not. */
  public @Nullable String pauseReason() {
    String cause = pauseCause;
    return cause == null ? null : "the Raft log is paused, because " + cause;
  }

  public Optional<LogWarning> warning() {
    String cause = pauseCause;
    return cause != null
        ? Optional.of(new LogWarning("disk-full", describePause(cause)))
        : Optional.ofNullable(lowSpaceWarning).map(text -> new LogWarning("disk-low", text));
  }

  private String describePause(String cause) {
    return "The Raft log is paused, because "
        + cause
        + ". This member neither votes nor stores changes, but keeps serving from its replica. It"
        + " resumes automatically when "
        + space.describeResumeBytes()
        + (writeFailure == null ? " are free." : " are free and the disk accepts writes.");
  }

  /** Call it on the Raft thread when a write has failed, and can safely be retried. */
  void onWriteRefused(IOException failure) {
    writeFailure = failure.getMessage();
    pause(describeWriteFailure());
  }

  private String describeWriteFailure() {
    return "a write to " + space.directory() + " failed (" + writeFailure + ")";
  }

  private void pause(String cause) {
    if (pauseCause == null) {
      pauseCause = cause;
      log.error("{}", describePause(cause));
      // Atomix may be in the middle of a state change, so let it finish first.
      raftThread.execute(updateRole);
    }
  }

  private void resume() {
    if (pauseCause != null) {
      // A leader that failed to append a command must not append the session's next one, so it
      // steps down even if the pause was shorter than the Raft thread's queue.
      updateRole.run();
      postponedRepair.run();
      postponedRepair = () -> {};
      pauseCause = null;
      writeFailure = null;
      log.info("The disk of {} accepts writes again. The Raft log resumes.", space.directory());
      updateRole.run();
    }
  }

  @Override
  public void run() {
    if (!isPaused() && lowSpaceWarning == null && space.isEnough()) {
      return;
    }
    FreeSpace.Measurement now = measure();
    if (now == null) {
      return;
    }
    String description = space.describeFreeAndRequiredSpace(now.freeBytes());
    lowSpaceWarning =
        now.level() == FreeSpaceLevel.ENOUGH
            ? null
            : "Disk space is low: "
                + description
                + ". The Raft log pauses if the free space falls below that minimum.";
    if (!isPaused()) {
      if (now.level() == FreeSpaceLevel.BELOW_MINIMUM) {
        handOverAndPause(description);
      }
    } else if (now.freeBytes() < space.resumeBytes()) {
      updateCause(description);
    } else if (System.nanoTime() - earliestResumeNanos >= 0 && isWritable()) {
      raftThread.execute(this::resume);
    } else {
      updateCause(describeWriteFailure());
    }
  }

  private void updateCause(String cause) {
    raftThread.execute(() -> pauseCause = isPaused() ? cause : null);
  }

  private void handOverAndPause(String cause) {
    if (handingOver.compareAndSet(false, true)) {
      Threads.startDaemon(
          "ssyncd-log-space",
          () -> {
            try {
              transferLeadership.run();
            } finally {
              raftThread.execute(() -> pause(cause));
              handingOver.set(false);
            }
          });
    }
  }

  /**
   * The reported free space ignores quotas, inodes and thin volumes, so only a synced write proves
   * that it exists.
   */
  private boolean isWritable() {
    try {
      new DiskReserve(space.directory()).writeTrialFile(TRIAL_BYTES, /* sync= */ true);
      return true;
    } catch (IOException e) {
      writeFailure = e.getMessage();
      return false;
    }
  }

  private FreeSpace.@Nullable Measurement measure() {
    try {
      return space.measure();
    } catch (IOException e) {
      log.warn("Cannot determine the free disk space in {}.", space.directory(), e);
      return null;
    }
  }
}
