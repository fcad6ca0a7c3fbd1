package io.ssyncd.node.peer;

import io.ssyncd.session.Bytes;
import io.ssyncd.table.TableView;

/**
 * What the previous daemon last passed to {@link ProposalChannel#markSynced}.
 *
 * @param records the endpoint's records at the marked index, with the times of {@link
 *     ProposalChannel#state}. They never change, and include no times of deletions.
 */
public record SyncedReplica(TableView records, Bytes note) {}
