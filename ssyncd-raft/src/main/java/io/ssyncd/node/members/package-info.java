/**
 * What the members tell each other beside the log, and how they compare. Internal: no API for
 * programs.
 *
 * <p>The leader sends the other members a list of the backends that were enabled or disabled with
 * {@code poundctl}. This list is sent outside the Raft log, because members that run ssyncd's
 * pre-release would halt on the unknown entry type.
 */
@NullMarked
package io.ssyncd.node.members;

import org.jspecify.annotations.NullMarked;
