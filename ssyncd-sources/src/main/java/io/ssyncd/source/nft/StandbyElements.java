package io.ssyncd.source.nft;

import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.polled.RecentlyCreated;
import io.ssyncd.table.TableView;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Separates the work of packets from the work of the sink in standby mode. The kernel does not
 * record who added an element, but a written element expires together with its record, and only a
 * packet moves its expiry further. Thread-safe.
 */
final class StandbyElements {
  private final Function<SessionKey, @Nullable SessionRecord> written;
  private final RecentlyCreated created = new RecentlyCreated();

  /**
   * @param written the record that the sink last put in place for a key, if it remembers one
   */
  StandbyElements(Function<SessionKey, @Nullable SessionRecord> written) {
    this.written = written;
  }

  /** Whether a packet created or refreshed an element. */
  boolean isFromClient(SessionRecord element, TableView table) {
    SessionRecord sent = written.apply(element.key());
    if (explains(sent, element) || explains(table.get(element.key()), element)) {
      return false;
    }
    if (sent == null) {
      created.created(element.key(), element.usedMs());
    }
    return true;
  }

  private static boolean explains(@Nullable SessionRecord record, SessionRecord element) {
    return record != null
        && record.sameTarget(element)
        && element.usedMs() <= record.usedMs() + FollowedMap.NOISE_MS;
  }

  /** See {@link io.ssyncd.node.SessionSource#reconcile}. */
  SessionRecord reconcile(SessionRecord local, SessionRecord replicated) {
    boolean live = NftEntry.of(replicated).filter(its -> its.endMs() > local.usedMs()).isPresent();
    if (!live || !created.isUnsettled(local.key(), local.usedMs())) {
      return local;
    }
    // Later by more than the noise, so that the sink replaces this host's element too.
    return replicated.later(local.usedMs() - replicated.usedMs() + FollowedMap.NOISE_MS + 1);
  }
}
