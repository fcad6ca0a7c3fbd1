package io.ssyncd.source.nft;

import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.polled.LocalRecordCreationTimes;
import io.ssyncd.table.TableView;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Decides, on a standby, whether an nftables element comes from a client's packet or was written by
 * ssyncd. The kernel does not record who added an element. An element that ssyncd wrote expires at
 * the same time as its replicated record, so a later expiry indicates a packet. Thread-safe.
 */
final class NftClientActivityFilter {
  private final Function<SessionKey, @Nullable SessionRecord> written;
  private final LocalRecordCreationTimes created = new LocalRecordCreationTimes();

  /**
   * @param written returns the record that ssyncd last wrote to the kernel for a key, or null if
   *     unknown
   */
  NftClientActivityFilter(Function<SessionKey, @Nullable SessionRecord> written) {
    this.written = written;
  }

  /** Returns whether a client packet created or refreshed the element. */
  boolean wasUsedByClient(SessionRecord element, TableView table) {
    SessionRecord sent = written.apply(element.key());
    if (isElementUnchanged(sent, element)
        || isElementUnchanged(table.get(element.key()), element)) {
      return false;
    }
    if (sent == null) {
      created.onRecordCreatedLocally(element.key(), element.usedMs());
    }
    return true;
  }

  private static boolean isElementUnchanged(@Nullable SessionRecord record, SessionRecord element) {
    return record != null
        && record.sameTarget(element)
        && element.usedMs() <= record.usedMs() + NftMapTracker.EXPIRY_TOLERANCE_MS;
  }

  /**
   * Resolves a conflict in which the local element and the replicated record name different
   * backends for one client. An unexpired replicated record wins if the client is known to have
   * used the local backend for less than 10 s. This keeps a balancer that holds the VIP only
   * briefly from reassigning clients. Otherwise the local element wins. See {@link
   * io.ssyncd.node.SessionSource#resolveBackendConflict}.
   */
  SessionRecord resolveBackendConflict(SessionRecord local, SessionRecord replicated) {
    boolean live =
        NftEntry.of(replicated).filter(entry -> entry.endMs() > local.usedMs()).isPresent();
    if (!live || !created.wasRecordNewAt(local.key(), local.usedMs())) {
      return local;
    }
    // The replicated backend wins. Make the replicated record newer than the local element, so that
    // the next write to the kernel replaces the element. The difference must exceed
    // EXPIRY_TOLERANCE_MS, because closer times count as equal.
    return replicated.later(
        local.usedMs() - replicated.usedMs() + NftMapTracker.EXPIRY_TOLERANCE_MS + 1);
  }
}
