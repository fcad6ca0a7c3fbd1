package io.ssyncd.sink.pound;

import io.ssyncd.node.Reason;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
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
 * The dump after a promotion, for which no client waits: it proves that Pound tells of its
 * sessions, has what clients changed while it was written, and shows what was written. What is
 * missing is said, and left to the next write, for there may be traffic.
 */
final class PromotionReadBack {
  private static final Logger log = LoggerFactory.getLogger(PromotionReadBack.class);

  /** How long it is said; the log says it for good. */
  private static final Duration SHOWN = Duration.ofMinutes(10);

  private final PoundLink link;
  private final Feed feed;
  private final Consumer<Dump> sink;
  private volatile @Nullable Missing missing;

  private record Missing(Warning warning, long nanos) {}

  /**
   * @param sink goes by the dump from then on
   */
  PromotionReadBack(PoundLink link, Feed feed, Consumer<Dump> sink) {
    this.sink = sink;
    this.link = link;
    this.feed = feed;
  }

  /** Asks for the dump, and does not wait for it. */
  void begin(PoundConnection pound, List<HttpSession> written)
      throws IOException, InterruptedException {
    missing = null;
    var unused =
        pound
            .request()
            .thenAccept(
                after -> {
                  // Of a deaf Pound nothing is known; its link says so.
                  if (after.liveness() != Dump.Liveness.DEAF) {
                    link.later(
                        () -> {
                          sink.accept(after);
                          compare(written, after);
                        });
                  }
                });
  }

  private void compare(List<HttpSession> written, Dump after) {
    long now = link.config().clock().clusterMillis();
    PoundFarm farm = link.farm().running();
    long count =
        written.stream()
            .filter(session -> !HeldSessions.isThere(session, link.mirror(), after))
            .filter(session -> farm == null || farm.refusal(session, now) != Reason.EXPIRED)
            .count();
    if (count > 0) {
      String text =
          feed
              + ": this member wrote "
              + written.size()
              + " sessions to Pound when it became leader, but "
              + count
              + " of them were missing or on another backend when it read them back.";
      log.warn(text);
      missing = new Missing(WarningCatalogue.SINK_PARTIAL.with(text), System.nanoTime());
    }
  }

  /** What was missing. */
  Optional<Warning> warning() {
    Missing last = missing;
    return last == null || System.nanoTime() - last.nanos() > SHOWN.toNanos()
        ? Optional.empty()
        : Optional.of(last.warning());
  }
}
