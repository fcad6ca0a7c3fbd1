package io.ssyncd.node.history;

import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;

/**
 * Maps equivalent record keys to one key, so that a record has a single history even if its key
 * format changed. Older log entries may identify a session's Pound service by its position in
 * pound.cfg, and newer ones by a stable ID.
 */
public interface Aliases {
  /** The identity mapping, which treats every key as a separate record. */
  Aliases NONE =
      new Aliases() {
        @Override
        public SessionKey key(SessionKey key) {
          return key;
        }

        @Override
        public SessionRecord record(SessionRecord record) {
          return record;
        }
      };

  /**
   * Returns the one key that stands for all equivalent forms of {@code key}. For example, a session
   * key may name its Pound service by position in pound.cfg or by a stable ID.
   */
  SessionKey key(SessionKey key);

  /**
   * Returns the record with its key and its backend each converted to one standard format. Two
   * versions of a record can then be compared even if their log entries used different formats.
   */
  SessionRecord record(SessionRecord record);
}
