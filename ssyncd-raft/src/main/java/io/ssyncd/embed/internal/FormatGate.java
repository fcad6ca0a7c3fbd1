package io.ssyncd.embed.internal;

import io.ssyncd.session.Bytes;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Decides whether batches of format 2 may be proposed. Thread-safe.
 *
 * <p>A cluster gets its identity only when no member runs release 1.1.0, and rejects that release
 * from then on. The identity therefore proves that every member can read format 2, including
 * members that are down or have not started yet.
 */
public final class FormatGate {
  private final Supplier<Optional<String>> identity;
  private final LongSupplier restoredIndex;
  private volatile List<String> olderMembers = List.of();

  public FormatGate(Supplier<Optional<String>> identity, LongSupplier restoredIndex) {
    this.identity = identity;
    this.restoredIndex = restoredIndex;
  }

  /** Takes note of the newest format that each other member has announced. */
  public void update(Map<String, Bytes> announcements) {
    olderMembers =
        announcements.entrySet().stream()
            .filter(
                each ->
                    each.getValue().length() == 0
                        || Byte.toUnsignedInt(each.getValue().at(0)) < MapBatch.FORMAT_2)
            .map(Map.Entry::getKey)
            .toList();
  }

  /** Returns the history for a batch of format 2, or {@link History#NONE} if it is refused. */
  public History history() {
    // Read the identity first. The index is known from the same moment on.
    Optional<String> known = olderMembers.isEmpty() ? identity.get() : Optional.empty();
    return known
        .map(text -> new History(Bytes.utf8(text), restoredIndex.getAsLong()))
        .orElse(History.NONE);
  }

  String describeRefusal() {
    List<String> older = olderMembers;
    return "leases and transactions need release 1.2.0 or later on every member; "
        + (older.isEmpty()
            ? "the cluster enables them a few seconds after all members run it at the same time"
            : "upgrade " + String.join(" and ", older));
  }
}
