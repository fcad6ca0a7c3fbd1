package io.ssyncd.sink.pound;

import io.ssyncd.node.FencedException;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.FrameEncoder;
import io.ssyncd.source.pound.PoundConnection;
import io.ssyncd.source.pound.PoundTimestampConverter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/**
 * Sends sessions to Pound in chunks of complete protocol frames.
 *
 * <p>A follower's background write keeps at most one chunk in flight, so that a failover does not
 * have to wait for Pound to process a backlog. Pound stores sessions slowly: storing one costs
 * about forty times as much as listing it in a dump.
 *
 * <p>If Pound is serving clients, a background write also pauses after each chunk, for as long as
 * that chunk took.
 */
final class PoundSessionSender {
  private final Feed feed;
  private final PoundSessionCache poundSessions;
  private final PoundTimestampConverter time;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(PoundConnection.MAX_SEND);
  private final List<HttpSession> chunk = new ArrayList<>();
  private int sent;
  private volatile int remaining = -1;

  PoundSessionSender(Feed feed, PoundSessionCache poundSessions, PoundTimestampConverter time) {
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

  /** Sends the sessions in order, and waits until Pound has processed them. */
  void send(PoundConnection pound, List<HttpSession> sessions, WriteOrder order)
      throws IOException, InterruptedException, FencedException {
    int maxChunkBytes = pound.sendBytes();
    buffer.clear();
    chunk.clear();
    sent = 0;
    remaining = sessions.size();
    try {
      for (HttpSession session : sessions) {
        if (buffer.position() + FrameEncoder.MAX_FRAME > maxChunkBytes && buffer.position() > 0) {
          sendBufferedChunk(pound, order, sessions.size());
        }
        FrameEncoder.write(time.toPoundTime(session), buffer);
        chunk.add(session);
      }
      sendBufferedChunk(pound, order, sessions.size());
      pound.awaitTaken();
      remaining = 0;
    } catch (InterruptedException e) {
      throw cancellationException(
          feed + ": " + sent + " of " + sessions.size() + " sessions were sent", e);
    }
  }

  private void sendBufferedChunk(PoundConnection pound, WriteOrder order, int totalSessionCount)
      throws IOException, InterruptedException, FencedException {
    String progress = feed + ": " + sent + " of " + totalSessionCount + " sessions were sent";
    if (!order.fence().holds()) {
      throw new FencedException(progress + ", then the write stopped: " + order.fence().why());
    }
    long began = System.nanoTime();
    boolean done = false;
    poundSessions.markSentToPound(chunk);
    try {
      pound.send(buffer.flip());
      done = true;
    } catch (IOException e) {
      throw new IOException(progress + ": " + e.getMessage(), e);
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
