package io.ssyncd.sink.pair;

import java.util.SortedMap;

/**
 * Statistics on replication to legacy backups (standbys that run the C++ ssyncd) since this process
 * started.
 *
 * @param listening whether the port is open, which is the case only on the leader
 * @param connected the number of connected backups
 * @param waiting the number of changes in the longest send queue
 * @param bound the capacity of a send queue
 * @param frames the number of frames sent
 * @param notSent the number of records and deletions that the legacy protocol cannot carry, by
 *     reason
 * @param dropped the number of disconnected or refused backups, by reason
 */
public record BackupFigures(
    boolean listening,
    int connected,
    int waiting,
    int bound,
    long frames,
    SortedMap<String, Long> notSent,
    SortedMap<String, Long> dropped) {}
