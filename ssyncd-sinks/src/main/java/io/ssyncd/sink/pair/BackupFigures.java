package io.ssyncd.sink.pair;

import java.util.SortedMap;

/**
 * Statistics on serving legacy backups (C++ ssyncd) since this process started.
 *
 * @param listening whether the port is open, which is the case only on the leader
 * @param connected the number of connected backups
 * @param waiting the length of the longest send queue, in changes
 * @param bound the maximum length of a send queue
 * @param frames the number of frames sent
 * @param notSent the number of records and deletions that the legacy protocol cannot carry, by
 *     reason
 * @param dropped the number of disconnected or refused backups, by reason
 * @param oneService whether sessions of several services of one listener were sent; a legacy backup
 *     keeps only the service that appeared last
 */
public record BackupFigures(
    boolean listening,
    int connected,
    int waiting,
    int bound,
    long frames,
    SortedMap<String, Long> notSent,
    SortedMap<String, Long> dropped,
    boolean oneService) {}
