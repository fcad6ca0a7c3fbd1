package io.ssyncd.system.directories;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Reads each new state of the trees' files, as a web server would. Thread-safe. */
final class PartialFileDetector {
  /** The files that a local user is writing in place. Only these may be partial. */
  private final Set<Path> open = new HashSet<>();

  private final Map<Path, Map<String, Object>> checked = new HashMap<>();
  private final List<String> partial = new ArrayList<>();
  private long reads;

  synchronized void beginWrite(Path file) {
    open.add(file);
  }

  synchronized void endWrite(Path file) {
    open.remove(file);
  }

  void scan(Path root) {
    UploadFiles.listFiles(root).forEach(this::check);
  }

  private synchronized void check(Path file) {
    try {
      Map<String, Object> stat =
          Files.readAttributes(file, "unix:ino,size,ctime", LinkOption.NOFOLLOW_LINKS);
      if (!open.contains(file) && !stat.equals(checked.put(file, stat))) {
        byte[] bytes = Files.readAllBytes(file);
        reads++;
        if (UploadFiles.idOf(bytes) == UploadFiles.DAMAGED) {
          partial.add(file + " with " + bytes.length + " bytes");
        }
      }
    } catch (IOException movedSinceTheListing) {
      checked.remove(file);
    }
  }

  synchronized List<String> partialFiles() {
    return List.copyOf(partial);
  }

  synchronized long reads() {
    return reads;
  }
}
