package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The HAProxy process whose run-time state an {@link OverrideSynchronizer} follows. Confined to the
 * endpoint's thread.
 */
final class WatchedProcess {
  /** A change in a process that is younger than this counts as made now. */
  private static final Duration NEW_PROCESS = Duration.ofSeconds(10);

  private final MemberRuntime runtime;
  private final OverrideConfig config;
  private final String member;
  private final long openedNanos;

  RuntimeState state;

  /** Identifies the process that {@link #state} describes. */
  Instant started = Instant.EPOCH;

  /** Whether that process was read at its reload; see {@link ServerStateFileFilter}. */
  boolean readAtReload;

  /** Whether that process has been given its overrides. */
  boolean written;

  /** Whether the previous run of the daemon has written it, from a replica that may be newer. */
  boolean writtenBeforeRestart;

  WatchedProcess(MemberRuntime runtime, OverrideConfig config, String member) {
    this.runtime = runtime;
    this.config = config;
    this.member = member;
    this.openedNanos = runtime.nanoTime();
    this.state = newState(null, /* watchedSinceStart= */ false);
  }

  private RuntimeState newState(@Nullable RuntimeState predecessor, boolean watchedSinceStart) {
    return config
        .descriptor()
        .newState(
            runtime,
            config,
            new RuntimeState.Succession(member, predecessor, readAtReload, watchedSinceStart));
  }

  /** Turns to a new process, which has not been read or written yet. */
  void replaceWith(AdminSocket.ProcessInfo process) {
    state = newState(state, watchedSinceStart(process));
    started = process.started();
    readAtReload = false;
    written = false;
    writtenBeforeRestart = false;
  }

  private boolean watchedSinceStart(AdminSocket.ProcessInfo process) {
    return process.uptime().toNanos() < runtime.nanoTime() - openedNanos;
  }

  /** Returns the time to which a change of unknown age is dated. */
  long earliestChangeMs(AdminSocket.ProcessInfo process, long nowMs) {
    return watchedSinceStart(process) || process.uptime().compareTo(NEW_PROCESS) < 0
        ? nowMs
        : nowMs - process.uptime().toMillis();
  }
}
