/**
 * Intercepts Raft requests and responses to enforce rules that Atomix lacks or breaks.
 * docs/internals/atomix.md lists these defects. Start with {@link SafetyEnforcingRaftProtocol}.
 */
@NullMarked
package io.ssyncd.log.atomix.guard;

import org.jspecify.annotations.NullMarked;
