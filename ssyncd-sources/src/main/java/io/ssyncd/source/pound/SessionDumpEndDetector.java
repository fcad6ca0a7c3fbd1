package io.ssyncd.source.pound;

import io.ssyncd.session.HttpKey;
import java.io.IOException;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Detects the end of a Pound session dump, which the protocol does not signal. The detection relies
 * on Pound 2.8a.15 reading requests and responding in a single thread:
 *
 * <ol>
 *   <li>ssyncd sends the dump request (SYNC_REQUEST) and waits until Pound has read it.
 *   <li>ssyncd sends a marker, a frame that Pound ignores.
 *   <li>When Pound has read the marker, the entire dump is in ssyncd's receive buffer. The dump is
 *       complete once those bytes are read.
 * </ol>
 *
 * <p>Pound must not read the request and the marker in one {@code recv} call. The marker is
 * therefore delayed by a few milliseconds, or until Pound reports the test session (canary) that
 * ssyncd wrote before the request.
 *
 * <p>Only the reader thread may use this class, except for {@link #dumpCompletionFuture()}.
 */
final class SessionDumpEndDetector {
  /** The socket operations that are needed to detect the end of a dump. */
  interface DumpSocket {
    /**
     * Returns the amount of sent data that Pound has not read yet, or empty if the kernel does not
     * report it.
     */
    OptionalInt sendQueueBytes();

    /**
     * Returns the number of received bytes that are waiting to be read, or empty if the kernel does
     * not report it.
     */
    OptionalInt receiveQueueBytes();

    /**
     * Returns whether Pound has closed the connection. The kernel then discards the data that Pound
     * had not read.
     */
    boolean isPeerClosed();

    /**
     * Sends the marker, a frame that Pound reads and ignores. Once Pound has read the marker, it
     * has finished sending the dump. Returns false without sending if another thread is currently
     * sending.
     */
    boolean trySendEndOfDumpMarker() throws IOException;
  }

  /**
   * Returns whether Pound has not read the dump request yet. Frames that arrive until then are not
   * part of the dump.
   */
  boolean isDumpRequestUnreadByPound() {
    return step == DumpPhase.REQUESTED && requestReadNanos == null;
  }

  private enum DumpPhase {
    REQUESTED,
    MARKER_SENT,
    DRAINING,
    AWAITING_SILENCE,
    DONE
  }

  /**
   * How long ssyncd waits to send the end marker after Pound has read the dump request. The marker
   * is a no-op frame. Pound reads nothing while it sends a dump, so the dump has ended once Pound
   * reads the marker.
   *
   * <p>Without the delay, Pound could read the request and the marker in one {@code recv} call, and
   * the dump would appear to be complete too early. The delay is about 10,000 times as long as
   * necessary.
   */
  static final long MARKER_DELAY_NANOS = 5_000_000;

  private final long generation;
  private final @Nullable HttpKey canary;
  private final long quietNanos;
  private final CompletableFuture<Dump> result = new CompletableFuture<>();
  private DumpPhase step = DumpPhase.REQUESTED;
  private boolean canarySeen;
  private long frames;
  private long remaining;
  private long lastBytesNanos;
  private @Nullable Long requestReadNanos;

  /**
   * Creates a detector for a session dump that is about to be requested from Pound.
   *
   * @param generation the dump's sequence number
   * @param canary the key of the dummy session that tests whether Pound sends events, or null if
   *     ssyncd writes no such session before this dump
   * @param quietNanos how long Pound must send nothing before the dump counts as ended. This
   *     fallback applies only if the kernel cannot tell whether Pound has read the request.
   */
  SessionDumpEndDetector(
      long generation, @Nullable HttpKey canary, long quietNanos, long nowNanos) {
    this.generation = generation;
    this.canary = canary;
    this.quietNanos = quietNanos;
    this.lastBytesNanos = nowNanos;
  }

  /**
   * Returns a future that completes when the dump ends, or fails with the reason why the dump was
   * aborted.
   */
  CompletableFuture<Dump> dumpCompletionFuture() {
    return result;
  }

  /** Counts a frame that adds or deletes a client session and that arrives during the dump. */
  void onSessionFrame() {
    frames++;
  }

  /**
   * Handles a canary that Pound reported. A canary is a dummy session that ssyncd writes before a
   * dump to check that Pound sends events. The canary may belong to this dump or to an earlier one.
   */
  void onCanarySessionReported(HttpKey key) {
    if (key.equals(canary)) {
      canarySeen = true;
    } else {
      frames++;
    }
  }

  /**
   * Checks whether Pound's session dump has ended, and sends the end marker when it is due. Call
   * this after processing the frames of each socket read, and after each poll timeout.
   *
   * @param bytesRead the number of bytes read, or 0
   * @return the dump if it is now complete, otherwise null
   */
  @Nullable Dump pollForCompletedDump(int bytesRead, long nowNanos, DumpSocket socket)
      throws IOException {
    if (bytesRead > 0) {
      lastBytesNanos = nowNanos;
      remaining -= bytesRead;
    }
    switch (step) {
      case REQUESTED -> sendEndMarkerWhenReady(nowNanos, socket);
      case MARKER_SENT -> checkWhetherPoundHasReadEndMarker(socket);
      default -> {}
    }
    boolean drained = step == DumpPhase.DRAINING && remaining <= 0;
    boolean quiet = step == DumpPhase.AWAITING_SILENCE && nowNanos - lastBytesNanos >= quietNanos;
    if (!drained && !quiet) {
      return null;
    }
    step = DumpPhase.DONE;
    return new Dump(
        generation,
        drained ? Dump.End.MARKER : Dump.End.QUIET,
        determineWhetherPoundSendsEvents(),
        nowNanos);
  }

  private void sendEndMarkerWhenReady(long nowNanos, DumpSocket socket) throws IOException {
    OptionalInt unsent = socket.sendQueueBytes();
    if (unsent.isEmpty()) {
      step = DumpPhase.AWAITING_SILENCE;
    } else if (unsent.getAsInt() == 0) {
      long readNanos = requestReadNanos == null ? nowNanos : requestReadNanos;
      requestReadNanos = readNanos;
      boolean apart = canarySeen || nowNanos - readNanos >= MARKER_DELAY_NANOS;
      if (apart && socket.trySendEndOfDumpMarker()) {
        step = DumpPhase.MARKER_SENT;
      }
    }
  }

  private void checkWhetherPoundHasReadEndMarker(DumpSocket socket) {
    OptionalInt unsent = socket.sendQueueBytes();
    // An empty send queue normally means that Pound has read the end marker. The kernel also
    // empties the queue if Pound dies, so check afterwards that the connection is still open.
    if (unsent.isEmpty() || unsent.getAsInt() != 0 || socket.isPeerClosed()) {
      return;
    }
    OptionalInt unread = socket.receiveQueueBytes();
    if (unread.isEmpty()) {
      step = DumpPhase.AWAITING_SILENCE;
    } else {
      step = DumpPhase.DRAINING;
      remaining = unread.getAsInt();
    }
  }

  private Dump.Liveness determineWhetherPoundSendsEvents() {
    if (canarySeen) {
      return Dump.Liveness.LIVE;
    }
    return canary != null && frames == 0 ? Dump.Liveness.DEAF : Dump.Liveness.UNPROVEN;
  }
}
