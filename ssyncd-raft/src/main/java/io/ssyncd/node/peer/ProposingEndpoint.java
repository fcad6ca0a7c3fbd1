package io.ssyncd.node.peer;

import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import org.jspecify.annotations.Nullable;

/** An endpoint that can send its changes to the leader in any Raft role. Thread-safe. */
public interface ProposingEndpoint extends ClusterAwareEndpoint {
  /** Called once after the endpoint is opened. Never blocks. */
  void setProposalChannel(ProposalChannel channel);

  /**
   * Decides a proposal on the leader. Never blocks.
   *
   * @param held the record after all earlier proposals, or null if there is none
   * @param state supplies the times of deletions and purges
   * @return the change to commit under the proposal's key, or null to commit nothing
   */
  @Nullable Mutation decide(SessionRecord proposal, @Nullable SessionRecord held, TableView state);
}
