package io.ssyncd.node.history;

import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;

/**
 * Normalises record keys, so that a record's history is followed across key formats. Older log
 * entries may identify a session's service by position, and newer ones by label.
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
   * Returns the record with its key and backend in canonical form, so that versions can be
   * compared.
   */
  SessionRecord record(SessionRecord record);
}
