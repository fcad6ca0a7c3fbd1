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
 * @param beyond the unusable segments, which are unreadable or follow the corruption
 * @param replaced the segments before a gap that the snapshot covers, left by a power failure
 *     during compaction
 */
record FoundLog(
    long firstIndex,
    long lastIndex,
    @Nullable String damage,
    List<Path> beyond,
    List<Path> replaced) {
  FoundLog {
    beyond = List.copyOf(beyond);
    replaced = List.copyOf(replaced);
  }

  /**
   * Scans all log segments.
   *
   * @param snapshot the latest snapshot's index, up to which entries may be missing
   */
  static FoundLog read(Path directory, String prefix, int maxEntryBytes, long snapshot)
      throws IOException {
    long first = 1;
    long last = 0;
    String damage = null;
    boolean any = false;
    List<Path> beyond = new ArrayList<>();
    List<Path> replaced = new ArrayList<>();
    List<Path> read = new ArrayList<>();
    for (Map.Entry<Long, Path> file : SegmentFiles.list(directory, prefix).entrySet()) {
      if (damage != null) {
        beyond.add(file.getValue());
        continue;
      }
      SegmentFile found = SegmentFile.read(file.getValue(), file.getKey(), maxEntryBytes);
      if (found.unreadable()) {
        damage = file.getValue() + ": " + found.problem();
        beyond.add(file.getValue());
        continue;
      }
      if (any && found.firstIndex() > last + 1 && found.firstIndex() <= snapshot + 1) {
        replaced.addAll(read);
        read.clear();
        any = false;
      }
      if (any && found.firstIndex() != last + 1) {
        damage =
            String.format(
                "the log segment %s begins at index %d, but the previous segment ends at index %d",
                file.getValue(), found.firstIndex(), last);
        beyond.add(file.getValue());
      } else {
        first = any ? first : found.firstIndex();
        last = found.lastIndex();
        any = true;
        read.add(file.getValue());
        damage = found.problem() == null ? null : file.getValue() + ": " + found.problem();
      }
    }
    return new FoundLog(first, last, damage, beyond, replaced);
  }
}
