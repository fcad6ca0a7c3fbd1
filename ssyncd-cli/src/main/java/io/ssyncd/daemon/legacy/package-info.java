/**
 * Supports migration from the legacy C++ ssyncd: imports records from a legacy master, serves the
 * legacy tool's socket, and sends records to legacy backups. Start with {@link
 * LegacyCompatibilityServices}.
 *
 * <p>The legacy tool's socket may have to be in {@code /tmp}. The daemon creates the socket with
 * mode 0600 in a private directory and then links it into place, which fails if any file or
 * symbolic link exists at that path. Only a stale socket of the same user is replaced.
 *
 * <p>An import has to estimate two things that the legacy protocol omits:
 *
 * <ul>
 *   <li>The legacy master sends {@code xt_recent} timestamps in jiffies but not its current jiffies
 *       counter, so the import estimates each entry's age from the arrival times. In case of doubt
 *       an entry is treated as younger, so that it does not expire early.
 *   <li>The import assumes that it has received all records once the legacy master has been silent
 *       for 3 s. It sends no second request to confirm this, because that would stall a legacy
 *       master with 100,000 sessions for another 5 s.
 * </ul>
 *
 * <p>The legacy protocol has one byte each for a session's listener, service and backend ID, so
 * sessions with an ID above 255 are not sent to legacy backups.
 *
 * <p>A C++ ssyncd in the backup role (a legacy backup) can connect to the leader, but not to a
 * follower. Followers do not listen on {@code legacy.listen}, because a legacy backup discards its
 * records whenever a server accepts its connection.
 *
 * <p>If leadership moves during an import, the next leader requests all records from the legacy
 * master again.
 */
@NullMarked
package io.ssyncd.daemon.legacy;

import org.jspecify.annotations.NullMarked;
