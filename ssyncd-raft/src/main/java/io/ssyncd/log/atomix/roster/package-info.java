/**
 * Keeps the replicated list of members and their addresses, which Atomix's own configuration lacks.
 * Start with {@link MemberList}.
 */
@NullMarked
package io.ssyncd.log.atomix.roster;

import org.jspecify.annotations.NullMarked;
