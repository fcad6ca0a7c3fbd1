package io.ssyncd.table.state;

import java.util.UUID;

/**
 * The progress of a backup restore whose records have not yet replaced the replicated state.
 *
 * @param request the request ID of the restore
 * @param savedAtMs when the backup was saved, in milliseconds since 1970
 * @param records the number of records received so far
 */
public record RestoreUnderWay(UUID request, long savedAtMs, long records) {}
