/**
 * Brings the sessions that a member collects while it is not ingesting to the leader, which merges
 * them into the cluster. See docs/internals/design/leadership.md. Internal: not an API for
 * programs.
 */
@NullMarked
package io.ssyncd.node.merge;

import org.jspecify.annotations.NullMarked;
