package io.ssyncd.sink.pound;

import io.ssyncd.node.FencedException;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.FrameEncoder;
import io.ssyncd.source.pound.PoundConnection;
import io.ssyncd.source.pound.PoundControl;
import io.ssyncd.source.pound.PoundTimestampConverter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/**
 * Sends sessions to Pound in chunks. Large writes use the control socket if it works. All other
 * sessions go through the session socket, in complete protocol frames.
 *
 * <p>A follower's background write keeps at most one chunk in flight, so that a failover does not
 * have to wait for Pound to process a backlog. Pound stores sessions slowly: storing one costs
 * about forty times as much as listing it in a dump.
 *
 * <p>If Pound is serving clients, a background write also pauses after each chunk, for as long as
 * that chunk took.
 */
final class PoundSessionSender {
  /** A write that clients or an operator wait for uses the control socket from this size. */
  private static final int MIN_CONTROL_WRITE = 100;

  /**
   * A background write uses the control socket from this size, which would occupy the session
   * socket for about two seconds. The session socket costs the daemon less CPU, and keeps the
   * timestamps.
   */
  private static final int MIN_BACKGROUND_CONTROL_WRITE = 5_000;

  private final Optional<PoundControl> control;
  private final Feed feed;
  private final PoundSessionCache poundSessions;
  private final PoundTimestampConverter time;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(PoundConnection.MAX_SEND);
  private final List<HttpSession> chunk = new ArrayList<>();
  private int sent;
  private volatile int remaining = -1;

  PoundSessionSender(
      Feed feed,
      PoundSessionCache poundSessions,
      PoundTimestampConverter time,
      Optional<PoundControl> control) {
    this.control = control;
    this.time = time;
    this.feed = feed;
    this.poundSessions = poundSessions;
  }

  /**
   * Returns how many sessions the running write has yet to send, or empty if sending has not
   * started.
   */
  OptionalLong unsentSessionCount() {
    int now = remaining;
    return now < 0 ? OptionalLong.empty() : OptionalLong.of(now);
  }

  /**
   * Marks the write as finished, so that {@link #unsentSessionCount} returns empty. Call only after
   * the written sessions have been verified, because the verification is part of the write.
   */
  void markWriteFinished() {
    remaining = -1;
  }

  /** Sends the sessions, and waits until Pound has processed them. */
  void send(PoundConnection pound, List<HttpSession> sessions, WriteOrder order)
      throws IOException, InterruptedException, FencedException {
    int maxChunkBytes = pound.sendBytes();
    buffer.clear();
    chunk.clear();
    sent = 0;
    remaining = sessions.size();
    try {
      List<HttpSession> forSessionSocket =
          shouldUseControlSocket(pound, sessions.size(), order)
              ? sendThroughControlSocket(pound, sessions, order)
              : sessions;
      for (HttpSession session : forSessionSocket) {
        if (buffer.position() + FrameEncoder.MAX_FRAME > maxChunkBytes && buffer.position() > 0) {
          sendBufferedChunk(pound, order, sessions.size());
        }
        FrameEncoder.write(time.toPoundTime(session), buffer);
        chunk.add(session);
      }
      if (!chunk.isEmpty()) {
        sendBufferedChunk(pound, order, sessions.size());
        pound.awaitTaken();
      }
      remaining = 0;
    } catch (InterruptedException e) {
      throw cancellationException(describeProgress(sessions.size()), e);
    }
  }

  private boolean shouldUseControlSocket(PoundConnection pound, int count, WriteOrder order)
      throws InterruptedException {
    boolean large =
        count >= (order.isStandbySync() ? MIN_BACKGROUND_CONTROL_WRITE : MIN_CONTROL_WRITE);
    // A standby verifies the socket during a small write too, so that a failover need not.
    boolean verified =
        control.isPresent()
            && (large || order.isStandbySync())
            && order.fence().holds()
            && control.get().isSocketUsable(pound);
    return large && verified;
  }

  /** Returns the sessions that are left for the session socket. */
  private List<HttpSession> sendThroughControlSocket(
      PoundConnection pound, List<HttpSession> sessions, WriteOrder order)
      throws IOException, InterruptedException, FencedException {
    pound.settled();
    if (!pound.isTelling()) {
      // Pound confirms no command while it is still storing the frames of an interrupted write.
      pound.awaitTaken();
    }
    List<HttpSession> forSessionSocket = new ArrayList<>();
    for (int from = 0; from < sessions.size(); from += PoundControl.MAX_BATCH) {
      checkFence(order, sessions.size());
      long began = System.nanoTime();
      int to = Math.min(sessions.size(), from + PoundControl.MAX_BATCH);
      forSessionSocket.addAll(control.orElseThrow().add(sessions.subList(from, to)));
      sent = to - forSessionSocket.size();
      remaining = Math.max(1, sessions.size() - sent);
      if (order.allowsConcurrentClientTraffic() && to < sessions.size()) {
        TimeUnit.NANOSECONDS.sleep(System.nanoTime() - began);
      }
    }
    return forSessionSocket;
  }

  private void checkFence(WriteOrder order, int totalSessionCount) throws FencedException {
    if (!order.fence().holds()) {
      throw new FencedException(
          describeProgress(totalSessionCount) + ", then the write stopped: " + order.fence().why());
    }
  }

  private String describeProgress(int totalSessionCount) {
    return feed + ": " + sent + " of " + totalSessionCount + " sessions were sent";
  }

  private void sendBufferedChunk(PoundConnection pound, WriteOrder order, int totalSessionCount)
      throws IOException, InterruptedException, FencedException {
    checkFence(order, totalSessionCount);
    long began = System.nanoTime();
    boolean done = false;
    poundSessions.markSentToPound(chunk);
    try {
      pound.send(buffer.flip());
      done = true;
      control.ifPresent(socket -> socket.onWrittenToSessionSocket(chunk));
    } catch (IOException e) {
      throw new IOException(describeProgress(totalSessionCount) + ": " + e.getMessage(), e);
    } finally {
      if (!done) {
        poundSessions.forgetUnconfirmedSessions(chunk);
      }
    }
    buffer.clear();
    sent += chunk.size();
    // Keep the count at 1 or more even after the last chunk is sent. The write is not finished
    // until Pound has processed that chunk.
    remaining = Math.max(1, totalSessionCount - sent);
    chunk.clear();
    if (order.isStandbySync() && sent < totalSessionCount) {
      pound.awaitTaken();
      if (order.allowsConcurrentClientTraffic()) {
        TimeUnit.NANOSECONDS.sleep(System.nanoTime() - began);
      }
    }
  }

  static InterruptedException cancellationException(String progress, InterruptedException e) {
    InterruptedException ended =
        new InterruptedException(progress + " before the write was cancelled");
    ended.initCause(e);
    return ended;
  }
}
