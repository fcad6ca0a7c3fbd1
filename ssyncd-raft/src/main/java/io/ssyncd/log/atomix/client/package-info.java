/**
 * Submits this member's proposals to the leader through a Raft client session, so that a retried
 * proposal is applied only once (Raft paper, section 8). Start with {@link ProposalPipeline}.
 */
@NullMarked
package io.ssyncd.log.atomix.client;

import org.jspecify.annotations.NullMarked;
