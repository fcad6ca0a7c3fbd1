package io.ssyncd.directories.replica;

import io.ssyncd.directories.index.HeldTable.Wait;

/** A path that must be inspected. One thread or one {@link ChangeQueue} owns it at a time. */
final class Change {
  final String path;

  /** When to inspect the path. Work that an inspection passes on keeps this time. */
  long due;

  /** Whether the path may be a directory whose entries have caused no events. */
  boolean scan;

  /** What the deletion waits for, if the path is absent. */
  Wait waitIfAbsent = Wait.NOTHING;

  /** When the path was first found to differ from the index. */
  long firstSeen = Store.now();

  /** The fingerprint at the last inspection, and since when the entry has had it. */
  long fingerprint;

  long stableSince;

  /** Breaks ties in the queue, so that the source of a rename precedes its target. */
  long order;

  Change(String path, long due) {
    this.path = path;
    this.due = due;
  }

  /** Adds what another change knows about the same path. */
  void absorb(Change other) {
    due = Math.min(due, other.due);
    scan |= other.scan;
    if (other.waitIfAbsent.compareTo(waitIfAbsent) > 0) {
      waitIfAbsent = other.waitIfAbsent;
    }
    if (other.firstSeen < firstSeen) {
      firstSeen = other.firstSeen;
      fingerprint = other.fingerprint;
      stableSince = other.stableSince;
    }
  }
}
