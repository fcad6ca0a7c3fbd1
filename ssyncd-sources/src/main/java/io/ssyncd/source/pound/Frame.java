package io.ssyncd.source.pound;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;

/**
 * A frame on the session-sync socket of Pound 2.8a.15 (Zevenet). Integers are little-endian.
 *
 * <ul>
 *   <li>All frames start with {@code ef ab | 06 | len u16 | action u8 | n u8, farm[n]}.
 *   <li>Actions 0 and 2 to 5 continue with {@code listener u32 | service u32 | backend u32 | k u8,
 *       key[k]}.
 *   <li>Actions 2, 4 and 5 then add {@code c u8, address[c] | lastAccess u64} (Unix seconds).
 * </ul>
 */
public sealed interface Frame {
  /** Action 1, sent to Pound: requests a dump of all sessions, followed by live events. */
  record SyncRequest(String farm) implements Frame {}

  /** Action 2, sent by Pound: a new session, or a session in a dump. */
  record Add(HttpSession session) implements Frame {}

  /**
   * Action 4, sent by Pound: a session was used. Pound sends at most one update per session per
   * second.
   */
  record Update(HttpSession session) implements Frame {}

  /**
   * Action 3, sent by Pound: a session was deleted.
   *
   * @param backend the position of the session's backend
   */
  record Delete(HttpKey key, long backend) implements Frame {}

  /**
   * Action 5, sent to Pound: adds or replaces a session. The key and the address are NUL-terminated
   * on the wire.
   */
  record Write(HttpSession session) implements Frame {}

  /**
   * A no-op frame, whose {@code action} is always 0. Pound ignores such a frame and never sends
   * one.
   */
  record Other(int action) implements Frame {}
}
