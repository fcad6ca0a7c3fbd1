/**
 * Lets the endpoints of one record kind on different members cooperate outside the Raft log, and
 * tells services what the members have concluded. This package is internal.
 */
@NullMarked
package io.ssyncd.node.peer;

import org.jspecify.annotations.NullMarked;
