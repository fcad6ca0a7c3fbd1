/**
 * A failover demo that runs three members in one process, each with a simulated Pound, and kills
 * the leader. Start with {@link Demo}.
 */
@NullMarked
package io.ssyncd.demo;

import org.jspecify.annotations.NullMarked;
