package io.ssyncd.sink.pound;

import io.ssyncd.node.Reason;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.Dump;
import io.ssyncd.source.pound.PoundConnection;
import io.ssyncd.source.pound.PoundFarm;
import io.ssyncd.source.pound.PoundLink;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies in the background that Pound holds the sessions that a newly elected leader wrote to it,
 * so that clients do not wait for the check. The check uses a dump (a full listing) of Pound's
 * sessions. That dump also confirms that Pound sends session events, and reveals the sessions that
 * clients changed during the write.
 *
 * <p>A missing session raises a warning. The session is not rewritten before the next write,
 * because Pound may already be serving clients. A dump omits a few sessions if clients create
 * others meanwhile, so that many may be absent without a warning.
 */
final class RestoredSessionVerifier {
  private static final Logger log = LoggerFactory.getLogger(RestoredSessionVerifier.class);

  /**
   * How long the warning about missing sessions stays in the status. The log keeps a permanent
   * record.
   */
  private static final Duration WARNING_DURATION = Duration.ofMinutes(10);

  private final PoundLink link;
  private final Feed feed;
  private final Consumer<Dump> dumpListener;
  private volatile @Nullable MissingSessionsWarning missing;

  private record MissingSessionsWarning(Warning warning, long raisedAtNanos) {}

  /**
   * @param dumpListener receives the dump when it is complete
   */
  RestoredSessionVerifier(PoundLink link, Feed feed, Consumer<Dump> dumpListener) {
    this.dumpListener = dumpListener;
    this.link = link;
    this.feed = feed;
  }

  /**
   * Requests a dump of Pound's sessions and returns immediately. When the dump arrives, a warning
   * is raised if it lacks any of the written sessions.
   */
  void verifyWrittenSessionsAsync(PoundConnection pound, List<HttpSession> written)
      throws IOException, InterruptedException {
    missing = null;
    var unused =
        pound
            .request()
            .thenAccept(
                after -> {
                  // Skip the verification if Pound sends no session events, because its dump then
                  // lists no sessions. The connection to Pound raises a separate warning for this
                  // fault.
                  if (after.liveness() != Dump.Liveness.DEAF) {
                    link.later(
                        () -> {
                          dumpListener.accept(after);
                          warnIfSessionsMissing(written, after);
                        });
                  }
                });
  }

  private void warnIfSessionsMissing(List<HttpSession> written, Dump dumpAfterWrite) {
    long now = link.config().clock().clusterTimeMillis();
    PoundFarm farm = link.farm().running();
    List<HttpSession> unconfirmed =
        written.stream()
            .filter(
                session ->
                    !PoundSessionCache.isWriteConfirmedBySessionDump(
                        session, link.mirror(), dumpAfterWrite))
            .filter(session -> farm == null || farm.refusal(session, now) != Reason.EXPIRED)
            .toList();
    int count = unconfirmed.size();
    if (count == 0) {
      return;
    }
    if (count <= link.maxSessionsOmittedFrom(dumpAfterWrite)
        && unconfirmed.stream()
            .allMatch(session -> link.mirror().get(session.key(), dumpAfterWrite) == null)) {
      log.info(
          "{}: {} of {} restored sessions could not be read back, because Pound's dump omits some"
              + " sessions while clients create new ones.",
          feed,
          count,
          written.size());
    } else {
      String text =
          feed
              + ": this member wrote "
              + written.size()
              + " sessions to Pound when it became leader, but "
              + count
              + " of them were missing or on another backend when it read them back.";
      log.warn(text);
      missing =
          new MissingSessionsWarning(
              RecordWarning.SINK_PARTIAL.createWarning(text), System.nanoTime());
    }
  }

  /**
   * Returns the warning about sessions that were missing after the last promotion, unless it has
   * timed out.
   */
  Optional<Warning> warning() {
    MissingSessionsWarning last = missing;
    return last == null || System.nanoTime() - last.raisedAtNanos() > WARNING_DURATION.toNanos()
        ? Optional.empty()
        : Optional.of(last.warning());
  }
}
