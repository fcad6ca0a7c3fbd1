package io.ssyncd.node.base;

import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Remembers across restarts when this balancer last served clients successfully, and whether the
 * last verified handover to it failed. Thread-safe; only the constructor blocks.
 *
 * <p>A "trial" lasts while another member verifies a handover to this one. It suspends the mark of
 * an earlier failure, which would otherwise make this member give leadership away at once. The
 * verifying member must renew the trial, so the mark returns if that member dies.
 *
 * <p>The time advances every 5 s while the balancer leads, holds the VIP and has no outage or
 * failing probe. A crash can lose the last minute.
 */
public final class ServingRecord {
  private static final Duration TRIAL_LEASE = Duration.ofSeconds(5);

  /** Each new time changes the member status message, so it advances in steps. */
  private static final long PUBLISH_INTERVAL_MS = 5_000;

  private static final long SAVE_INTERVAL_MS = 60_000;
  private static final int MAX_FILE_BYTES = 1024;
  private static final Logger log = LoggerFactory.getLogger(ServingRecord.class);

  private final MemberRuntime runtime;
  private final Path lastServedFile;
  private final Path failureFile;
  private final Executor writer;
  private long lastServedMs;
  private long savedMs;
  private boolean wasServing;
  private @Nullable String failure;
  private @Nullable String verifier;
  private long trialEndNanos;
  private boolean failedInTrial;

  /**
   * @param writer writes the files, in order
   */
  public ServingRecord(MemberRuntime runtime, Path dataDirectory, Executor writer) {
    this.runtime = runtime;
    this.lastServedFile = dataDirectory.resolve("last-served");
    this.failureFile = dataDirectory.resolve("failed-handover");
    this.writer = writer;
    String time = read(lastServedFile);
    this.lastServedMs = time != null && time.matches("\\d{1,15}") ? Long.parseLong(time) : 0;
    this.savedMs = lastServedMs;
    this.failure = read(failureFile);
  }

  /** Returns the time in Unix milliseconds, or 0 if there is no record. */
  public synchronized long lastServedMs() {
    return lastServedMs;
  }

  /**
   * Advances the time while this member serves. Service in a trial or after a failed one does not
   * count, because it is not known to reach clients.
   */
  public synchronized void update(boolean appearsToServe, long nowMs) {
    boolean serving = appearsToServe && failure == null && !isOnTrial();
    boolean changed = serving != wasServing;
    wasServing = serving;
    if (serving && (changed || Math.abs(nowMs - lastServedMs) >= PUBLISH_INTERVAL_MS)) {
      lastServedMs = nowMs;
    }
    if (changed || Math.abs(lastServedMs - savedMs) >= SAVE_INTERVAL_MS) {
      saveLastServed();
    }
  }

  /** Returns the readiness of the subject {@code handover}. */
  public synchronized Readiness readiness() {
    return failure == null || (isOnTrial() && !failedInTrial)
        ? Readiness.READY
        : Readiness.unavailable(failure);
  }

  public synchronized boolean isOnTrial() {
    return verifier != null && runtime.nanoTime() - trialEndNanos < 0;
  }

  /** Begins a trial and returns true, unless another member's trial is running. */
  public synchronized boolean beginTrial(String by) {
    if (isOnTrial() && !by.equals(verifier)) {
      return false;
    }
    verifier = by;
    failedInTrial = false;
    renewTrial(by);
    return true;
  }

  public synchronized void renewTrial(String by) {
    if (by.equals(verifier)) {
      trialEndNanos = runtime.nanoTime() + TRIAL_LEASE.toNanos();
    }
  }

  public synchronized void endTrial(String by) {
    if (by.equals(verifier)) {
      verifier = null;
    }
  }

  public synchronized void onHandoverPassed(long nowMs) {
    lastServedMs = nowMs;
    saveLastServed();
    if (failure != null) {
      failure = null;
      save(failureFile, null, AtomicFile.FsyncMode.NONE);
    }
  }

  public synchronized void onHandoverFailed(String cause) {
    failedInTrial = true;
    markAsFailed("the last handover to this member failed: " + cause);
  }

  /** Keeps this member unready until a handover to it passes. */
  public synchronized void markAsFailed(String cause) {
    failure = cause;
    save(failureFile, cause, AtomicFile.FsyncMode.CONTENT_AND_DIRECTORY);
  }

  private void saveLastServed() {
    if (savedMs != lastServedMs) {
      savedMs = lastServedMs;
      save(lastServedFile, Long.toString(lastServedMs), AtomicFile.FsyncMode.NONE);
    }
  }

  /** Replaces the file, or deletes it if the text is null. */
  private void save(Path file, @Nullable String text, AtomicFile.FsyncMode fsync) {
    writer.execute(
        () -> {
          try {
            if (text == null) {
              Files.deleteIfExists(file);
            } else {
              Path next = file.resolveSibling(file.getFileName() + ".next");
              AtomicFile.replace(file, next, (text + "\n").getBytes(StandardCharsets.UTF_8), fsync);
            }
          } catch (IOException e) {
            log.warn(
                "Cannot update {}, so it will be outdated after a restart: {}", file, e.toString());
          }
        });
  }

  /** Returns null if the file is missing. An unreadable mark still counts as a mark. */
  private static @Nullable String read(Path file) {
    try (InputStream in = Files.newInputStream(file)) {
      return new String(in.readNBytes(MAX_FILE_BYTES), StandardCharsets.UTF_8).strip();
    } catch (NoSuchFileException e) {
      return null;
    } catch (IOException e) {
      log.warn("Cannot read {}: {}", file, e.toString());
      return "a handover to this member failed, and the cause cannot be read from the data"
          + " directory";
    }
  }
}
