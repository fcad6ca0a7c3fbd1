package io.ssyncd.source.nft;

import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.polled.RecentlyCreatedRecords;
import io.ssyncd.table.TableView;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Distinguishes nftables elements that client packets changed from elements that standby sync
 * wrote. The kernel does not record who added an element. However, a written element expires
 * together with its record, and only a packet extends the expiry. Thread-safe.
 */
final class NftStandbyChangeFilter {
  private final Function<SessionKey, @Nullable SessionRecord> written;
  private final RecentlyCreatedRecords created = new RecentlyCreatedRecords();

  /**
   * @param written returns the record that ssyncd last wrote to the kernel for a key, or null if
   *     unknown
   */
  NftStandbyChangeFilter(Function<SessionKey, @Nullable SessionRecord> written) {
    this.written = written;
  }

  /** Returns whether a client packet created or refreshed the element. */
  boolean isFromClient(SessionRecord element, TableView table) {
    SessionRecord sent = written.apply(element.key());
    if (isCopyOf(sent, element) || isCopyOf(table.get(element.key()), element)) {
      return false;
    }
    if (sent == null) {
      created.onCreated(element.key(), element.usedMs());
    }
    return true;
  }

  private static boolean isCopyOf(@Nullable SessionRecord record, SessionRecord element) {
    return record != null
        && record.sameTarget(element)
        && element.usedMs() <= record.usedMs() + NftMapTracker.EXPIRY_TOLERANCE_MS;
  }

  /**
   * Chooses between a client's local element and its replicated record. The local element wins,
   * unless this host created it only recently and the replicated record has not expired. See {@link
   * io.ssyncd.node.SessionSource#reconcile}.
   */
  SessionRecord reconcile(SessionRecord local, SessionRecord replicated) {
    boolean live =
        NftEntry.of(replicated).filter(entry -> entry.endMs() > local.usedMs()).isPresent();
    if (!live || !created.wasCreatedRecently(local.key(), local.usedMs())) {
      return local;
    }
    // Make the replicated record newer than the local element by more than the expiry tolerance, so
    // that the next write to the kernel replaces the local element.
    return replicated.later(
        local.usedMs() - replicated.usedMs() + NftMapTracker.EXPIRY_TOLERANCE_MS + 1);
  }
}
