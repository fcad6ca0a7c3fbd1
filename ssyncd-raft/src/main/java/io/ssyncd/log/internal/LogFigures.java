package io.ssyncd.log.internal;

/**
 * Disk usage statistics of the local Raft log.
 *
 * @param segments the number of log segments
 * @param logBytes the total size of the segments, each of which is created at its full size
 * @param snapshotIndex the last log index in the latest snapshot, or 0 without a snapshot
 * @param snapshotBytes the size of that snapshot
 * @param snapshotAtMs when that snapshot was taken or received, in milliseconds since 1970, or 0
 *     without a snapshot
 */
public record LogFigures(
    int segments, long logBytes, long snapshotIndex, long snapshotBytes, long snapshotAtMs) {

  /** The statistics of a log that stores nothing on disk. */
  public static final LogFigures NONE = new LogFigures(0, 0, 0, 0, 0);
}
