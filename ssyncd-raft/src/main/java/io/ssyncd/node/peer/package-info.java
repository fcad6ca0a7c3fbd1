/**
 * Lets the endpoints of one record kind on different members cooperate outside the Raft log. This
 * package is internal.
 */
@NullMarked
package io.ssyncd.node.peer;

import org.jspecify.annotations.NullMarked;
