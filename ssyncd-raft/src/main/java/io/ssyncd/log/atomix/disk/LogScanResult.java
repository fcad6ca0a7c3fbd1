package io.ssyncd.log.atomix.disk;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The readable part of a Raft log, from its first entry to the first corruption.
 *
 * @param firstIndex the index of the first entry, or of the next entry if the log is empty
 * @param lastIndex the index of the last valid entry, or {@code firstIndex - 1} if there is none
 * @param damage a description of the corruption with the file name, or null if the log is intact
 * @param segmentsAfterDamage the segments that are unreadable or follow the corruption
 * @param obsoleteSegments the segments before a gap or a corruption that the snapshot covers. A
 *     power failure during a compaction can leave such a gap
 * @param lastSegment the segment in which the readable part ends, or null if there is none
 */
record LogScanResult(
    long firstIndex,
    long lastIndex,
    @Nullable String damage,
    List<Path> segmentsAfterDamage,
    List<Path> obsoleteSegments,
    @Nullable Path lastSegment) {
  LogScanResult {
    segmentsAfterDamage = List.copyOf(segmentsAfterDamage);
    obsoleteSegments = List.copyOf(obsoleteSegments);
  }

  /**
   * Scans all log segments.
   *
   * @param snapshotIndex the latest snapshot's index, up to which entries may be missing
   */
  static LogScanResult scan(Path directory, String prefix, int maxEntryBytes, long snapshotIndex)
      throws IOException {
    long first = 1;
    long last = 0;
    String damage = null;

    List<Path> segmentsAfterDamage = new ArrayList<>();
    List<Path> obsoleteSegments = new ArrayList<>();
    Deque<Path> validSegments = new ArrayDeque<>();
    for (Map.Entry<Long, Path> file : SegmentFiles.list(directory, prefix).entrySet()) {
      Path path = file.getValue();
      SegmentFile found = SegmentFile.read(path, file.getKey(), maxEntryBytes, Long.MAX_VALUE);
      boolean isFirst = validSegments.isEmpty() && segmentsAfterDamage.isEmpty();
      boolean continues =
          isFirst || (segmentsAfterDamage.isEmpty() && found.firstIndex() == last + 1);
      // An empty segment after a crash is dropped.
      boolean usable =
          !found.isUnreadable() && (isFirst || found.lastIndex() >= found.firstIndex());
      if (usable
          && !continues
          && found.firstIndex() > last + 1
          && found.firstIndex() <= snapshotIndex + 1) {
        obsoleteSegments.addAll(validSegments);
        obsoleteSegments.addAll(segmentsAfterDamage);
        validSegments.clear();
        segmentsAfterDamage.clear();
        continues = true;
      }
      if (usable && continues) {
        first = validSegments.isEmpty() ? found.firstIndex() : first;
        last = found.lastIndex();
        validSegments.add(path);
        damage = found.problem() == null ? null : path + ": " + found.problem();
      } else {
        segmentsAfterDamage.add(path);
        if (damage == null) {
          damage =
              usable
                  ? String.format(
                      "the log segment %s begins at index %d, but %s ends at index %d",
                      path, found.firstIndex(), validSegments.getLast(), last)
                  : path
                      + ": "
                      + Objects.requireNonNullElse(found.problem(), "the segment has no entry");
        }
      }
    }
    return new LogScanResult(
        first, last, damage, segmentsAfterDamage, obsoleteSegments, validSegments.peekLast());
  }
}
