package io.ssyncd.node.history;

import io.ssyncd.session.SessionKey;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The change history of one record, read from the Raft log.
 *
 * @param key the record's key
 * @param changes the most recent changes, oldest first
 * @param older the number of earlier changes that are in the log but not listed
 * @param origin the change that assigned the session's current backend or created the entry; null
 *     if the log does not contain it
 * @param certain whether {@code origin} is known to be correct; false if the real origin may lie in
 *     the compacted part of the log
 */
public record RecordHistory(
    SessionKey key,
    List<RecordChange> changes,
    long older,
    @Nullable RecordChange origin,
    boolean certain) {
  public RecordHistory {
    changes = List.copyOf(changes);
  }
}
