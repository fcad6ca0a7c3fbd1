package io.ssyncd.log.atomix.disk;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The readable part of a Raft log, from its first entry to the first corruption.
 *
 * @param firstIndex the index of the first entry, or of the next entry if the log is empty
 * @param lastIndex the index of the last valid entry, or {@code firstIndex - 1} if there is none
 * @param damage a description of the corruption with the file name, or null if the log is intact
 * @param segmentsAfterDamage the segments that are unreadable or follow the corruption
 * @param obsoleteSegments old segments that a power failure during compaction left behind. A gap
 *     separates them from the rest of the log, and the snapshot covers the missing entries
 */
record LogScanResult(
    long firstIndex,
    long lastIndex,
    @Nullable String damage,
    List<Path> segmentsAfterDamage,
    List<Path> obsoleteSegments) {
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
    boolean hasValidSegment = false;
    List<Path> segmentsAfterDamage = new ArrayList<>();
    List<Path> obsoleteSegments = new ArrayList<>();
    List<Path> validSegments = new ArrayList<>();
    for (Map.Entry<Long, Path> file : SegmentFiles.list(directory, prefix).entrySet()) {
      if (damage != null) {
        segmentsAfterDamage.add(file.getValue());
        continue;
      }
      SegmentFile found = SegmentFile.read(file.getValue(), file.getKey(), maxEntryBytes);
      if (found.isUnreadable()) {
        damage = file.getValue() + ": " + found.problem();
        segmentsAfterDamage.add(file.getValue());
        continue;
      }
      if (hasValidSegment
          && found.firstIndex() > last + 1
          && found.firstIndex() <= snapshotIndex + 1) {
        obsoleteSegments.addAll(validSegments);
        validSegments.clear();
        hasValidSegment = false;
      }
      if (hasValidSegment && found.firstIndex() != last + 1) {
        damage =
            String.format(
                "the log segment %s begins at index %d, but the previous segment ends at index %d",
                file.getValue(), found.firstIndex(), last);
        segmentsAfterDamage.add(file.getValue());
      } else {
        first = hasValidSegment ? first : found.firstIndex();
        last = found.lastIndex();
        hasValidSegment = true;
        validSegments.add(file.getValue());
        damage = found.problem() == null ? null : file.getValue() + ": " + found.problem();
      }
    }
    return new LogScanResult(first, last, damage, segmentsAfterDamage, obsoleteSegments);
  }
}
