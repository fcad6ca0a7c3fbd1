package io.ssyncd.node.internal;

import io.ssyncd.table.state.SavedTable;

/**
 * The result of a completed snapshot restore.
 *
 * @param saved the header of the restored snapshot file
 * @param index the index of the log entry that replaced the replicated state
 * @param kept the number of records that changed after the snapshot was saved and were therefore
 *     kept, without the overrides that the restore left alone
 */
public record RestoreReport(SavedTable saved, long index, long kept) {}
