package io.ssyncd.node.vip;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.MaintenanceModeFlag;
import io.ssyncd.node.base.NodeLoop;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the {@link TrackFile} on its own thread, so that a slow disk blocks no caller. Does
 * nothing if no track file is configured. Thread-safe.
 */
public final class TrackFileUpdater {
  private static final Duration FIRST_WRITE_TIMEOUT = Duration.ofSeconds(2);

  private static final Logger log = LoggerFactory.getLogger(TrackFileUpdater.class);

  private final NodeLoop writer;
  private final boolean vipFollowsLeader;
  private final @Nullable TrackFile file;
  private final AtomicInteger value = new AtomicInteger(TrackFile.NOT_READY);
  private final AtomicInteger loggedValue = new AtomicInteger(TrackFile.NOT_READY);
  private volatile boolean closed;

  public TrackFileUpdater(NodeConfig config, MaintenanceModeFlag maintenanceMode, NodeLoop writer) {
    this.writer = writer;
    this.vipFollowsLeader = config.promotion().drawsAddress();
    boolean strict = config.promotion().gate() == NodeConfig.Gate.STRICT;
    IntSupplier afterExit =
        () -> strict || maintenanceMode.isEnabled() ? TrackFile.FORCE_FAULT : TrackFile.NOT_READY;
    this.file =
        config.promotion().trackFile().map(path -> new TrackFile(path, afterExit)).orElse(null);
  }

  /**
   * Overwrites any value left by an earlier process, and then rewrites the file periodically. A
   * hung disk delays the startup only briefly, and {@link #warning} reports it.
   */
  public void start(Duration interval) {
    if (file == null) {
      return;
    }
    try {
      CompletableFuture.runAsync(this::write, writer::execute)
          .get(FIRST_WRITE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      log.warn(
          "The track file was not written within {} ms of startup. Check its disk.",
          FIRST_WRITE_TIMEOUT.toMillis());
    } catch (ExecutionException e) {
      log.error("An internal error prevented the track file from being written.", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    writer.scheduleRepeating(interval, this::write);
  }

  /** Sets the value without blocking, and writes it if it has changed. */
  public void set(int next) {
    if (file != null && value.getAndSet(next) != next) {
      writer.execute(this::write);
    }
  }

  /** Logs a changed value. This is separate from {@link #set}, because logging can block. */
  public void logChange(int next, String why) {
    if (file != null && !closed && loggedValue.getAndSet(next) != next) {
      log.info("The track file value for keepalived is now {}: {}.", next, why);
    }
  }

  private void write() {
    if (file != null) {
      file.write(value.get());
    }
  }

  /** Returns the value that keepalived sees, which is 0 if no track file is configured. */
  public int value() {
    return value.get();
  }

  public @Nullable Warning warning() {
    return file == null ? null : file.warning();
  }

  public Readiness readiness() {
    return vipFollowsLeader && warning() != null
        ? Readiness.unavailable("the track file for keepalived cannot be written")
        : Readiness.READY;
  }

  /** Writes the value that applies after ssyncd has exited. Call on the writer's thread. */
  public void close() {
    closed = true;
    if (file != null) {
      file.close();
    }
  }
}
