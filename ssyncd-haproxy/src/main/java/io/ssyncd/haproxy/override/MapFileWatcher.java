package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.LoadedFile;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls one file on disk, and remembers its latest versions. An unchanged file costs one {@code
 * stat} call. All times are this host's system time. Not thread-safe.
 */
final class MapFileWatcher {
  /** A file that has changed more recently may be half-written. */
  static final long SETTLE_MS = 3_000;

  /** A shell's redirection leaves the file empty until the command has its result. */
  static final long SETTLE_EMPTY_MS = 10_000;

  /** Earlier versions serve the overrides that arrive late, for example after a partition. */
  static final int MAX_VERSIONS = 16;

  private static final int MAX_REMEMBERED_ENTRIES = 3_000_000;

  /** Determines the pause after a read, which is 5 s for a million entries. */
  private static final int ENTRIES_PER_PAUSE_MS = 200;

  private static final Logger log = LoggerFactory.getLogger(MapFileWatcher.class);

  /**
   * Contents that were on disk at least from {@code fromMs} to {@code untilMs}.
   *
   * @param settled whether the writer has finished, so that a missing entry is intended
   */
  record Version(MapDigest digest, boolean settled, long fromMs, long untilMs) {}

  private final String name;

  /** The newest is first. */
  private final Deque<Version> versions = new ArrayDeque<>();

  /** The file's attributes at the last read. */
  private Map<String, Object> lastAttributes = Map.of();

  private long readMs;
  private boolean newestIsOnDisk;

  /** Why every read since {@link #failingSinceMs} has failed, or empty. */
  private String readProblem = "";

  private long failingSinceMs;

  MapFileWatcher(String name) {
    this.name = name;
  }

  Iterable<Version> newestFirst() {
    return versions;
  }

  /** Returns the version that the last poll found on disk, or null if it is unknown. */
  @Nullable Version current() {
    return newestIsOnDisk ? versions.getFirst() : null;
  }

  /**
   * Returns why the file has been unreadable for longer than a deployment explains, or an empty
   * text. A missing file is no problem, because it can be optional or on HAProxy's own host.
   */
  String readProblem(long nowMs) {
    return nowMs - failingSinceMs >= SETTLE_MS ? readProblem : "";
  }

  /**
   * Returns whether a version has appeared or settled.
   *
   * @param mayRead false to check only that the known version is still there
   */
  boolean poll(boolean acl, boolean mayRead, long nowMs) {
    try {
      Map<String, Object> attributes = readAttributes();
      long ageMs = nowMs - ((FileTime) Objects.requireNonNull(attributes.get("ctime"))).toMillis();
      if (!attributes.equals(lastAttributes)) {
        forgetCurrent();
        int size = versions.isEmpty() ? 0 : versions.getFirst().digest().size();
        return mayRead
            && Math.abs(nowMs - readMs) >= size / ENTRIES_PER_PAUSE_MS
            && read(acl, attributes, ageMs, nowMs);
      }
      if (newestIsOnDisk) {
        Version known = versions.removeFirst();
        versions.addFirst(new Version(known.digest(), known.settled(), known.fromMs(), nowMs));
        // The second read also finds a write that the resolution of the timestamps has hidden.
        return mayRead
            && !known.settled()
            && isSettled(known.digest(), ageMs)
            && read(acl, attributes, ageMs, nowMs);
      }
    } catch (NoSuchFileException | InvalidPathException e) {
      log.trace("The file {} cannot be watched: {}", name, e.toString());
      readProblem = "";
      forgetCurrent();
    } catch (IOException e) {
      failingSinceMs = readProblem.isEmpty() ? nowMs : failingSinceMs;
      readProblem =
          e instanceof FileSystemException ? e.toString() : String.valueOf(e.getMessage());
      forgetCurrent();
    }
    return false;
  }

  private void forgetCurrent() {
    newestIsOnDisk = false;
    lastAttributes = Map.of();
  }

  /** Follows symbolic links, so that a new target shows as a new inode. */
  private Map<String, Object> readAttributes() throws IOException {
    return Files.readAttributes(Path.of(name), "unix:dev,ino,size,ctime");
  }

  private static boolean isSettled(MapDigest digest, long ageMs) {
    return ageMs >= (digest.size() == 0 ? SETTLE_EMPTY_MS : SETTLE_MS);
  }

  private boolean read(boolean acl, Map<String, Object> attributes, long ageMs, long nowMs)
      throws IOException {
    readMs = nowMs;
    String contents = LoadedFile.read(name, Instant.MAX, WatchedMap.MAX_BYTES).contents();
    readProblem = "";
    if (!attributes.equals(readAttributes())) {
      // The file has changed during the read, so the next poll reads it again.
      forgetCurrent();
      return false;
    }
    // The start of an unfinished line can look like another entry.
    int end = ageMs < SETTLE_MS ? contents.lastIndexOf('\n') + 1 : contents.length();
    MapDigest digest = MapDigest.parse(contents.substring(0, end), acl);
    long fromMs = newestIsOnDisk ? versions.removeFirst().fromMs() : nowMs;
    lastAttributes = attributes;
    newestIsOnDisk = digest != null;
    if (digest != null) {
      versions.addFirst(new Version(digest, isSettled(digest, ageMs), fromMs, nowMs));
    }
    while (versions.size() > MAX_VERSIONS
        || versions.stream().mapToInt(each -> each.digest().size()).sum()
            > MAX_REMEMBERED_ENTRIES) {
      versions.removeLast();
    }
    return newestIsOnDisk;
  }
}
