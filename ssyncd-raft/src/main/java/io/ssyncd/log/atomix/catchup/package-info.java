/**
 * Brings a lagging follower up to date (Raft paper, section 7). Start with {@link FollowerCatchUp}.
 *
 * <p>The messages are Atomix's own AppendEntries and InstallSnapshot. A snapshot's checksum travels
 * in the version field, which Atomix ignores.
 */
@NullMarked
package io.ssyncd.log.atomix.catchup;

import org.jspecify.annotations.NullMarked;
