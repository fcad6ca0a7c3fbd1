package io.ssyncd.node.simulation;

import io.ssyncd.node.vip.KeepalivedFiles;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Holds the files in /run/ssyncd from one boot of a host. Real files would take more time than the
 * rest of a history, because they are rewritten several times a second.
 */
final class RunDirectory extends KeepalivedFiles {
  private final Host host;
  private final Map<Path, Long> numbers = new HashMap<>();
  private final Map<Path, List<String>> texts = new HashMap<>();

  RunDirectory(Host host) {
    this.host = host;
  }

  /** keepalived watches the track file with inotify, so it sees a new value at once. */
  @Override
  protected void replace(Path file, long value) {
    numbers.put(file, value);
    if (file.equals(host.trackFile)) {
      host.setTrackValue((int) value);
    }
  }

  @Override
  protected void replaceOrWriteThroughLink(Path file, long value) {
    replace(file, value);
  }

  @Override
  protected void createDirectoryOf(Path file) {}

  @Override
  protected boolean exists(Path file) {
    return numbers.containsKey(file);
  }

  @Override
  protected void delete(Path file) {
    numbers.remove(file);
  }

  @Override
  protected List<String> readLines(Path file) {
    return texts.getOrDefault(file, List.of());
  }

  @Nullable Long readNumber(Path file) {
    return numbers.get(file);
  }

  void writeLines(Path file, List<String> lines) {
    texts.put(file, lines);
  }
}
