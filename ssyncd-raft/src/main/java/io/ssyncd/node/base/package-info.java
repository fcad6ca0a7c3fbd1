/**
 * Shared infrastructure of a member: log proposals, the data directory, and the check that stops a
 * deposed leader's writes. Internal API. Start with {@link Proposer}.
 */
@NullMarked
package io.ssyncd.node.base;

import org.jspecify.annotations.NullMarked;
