/**
 * Connects additional replicated state machines, such as file sets and datasets, to the member's
 * Raft log. Internal API. Start with {@link ClusterServiceRegistry}.
 */
@NullMarked
package io.ssyncd.node.service;

import org.jspecify.annotations.NullMarked;
