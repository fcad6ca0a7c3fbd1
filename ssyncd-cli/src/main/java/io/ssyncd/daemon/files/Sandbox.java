package io.ssyncd.daemon.files;

import io.ssyncd.files.FileSet;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.Subjects;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * What a set needs of the daemon's unit, which is stricter without sets: deploy/systemd/files.conf
 * has it. Without it the kernel refuses each step in words that name no unit.
 */
final class Sandbox {
  /** Its bit, as in {@code linux/capability.h}. */
  private static final int CAP_SYS_ADMIN = 21;

  private final long capabilities;
  private final Predicate<Path> readOnly;

  /**
   * @param capabilities that this process, or a program of it, could have at most
   * @param readOnly whether a directory is mounted so for this process
   */
  Sandbox(long capabilities, Predicate<Path> readOnly) {
    this.capabilities = capabilities;
    this.readOnly = readOnly;
  }

  /** That of this process. What cannot be told is no obstacle: the steps themselves will say. */
  static Sandbox here() {
    return new Sandbox(bounds(Path.of("/proc/self/status")), Sandbox::isReadOnly);
  }

  private static long bounds(Path status) {
    try (var lines = Files.lines(status)) {
      return lines
          .filter(line -> line.startsWith("CapBnd:"))
          .map(line -> Long.parseUnsignedLong(line.substring("CapBnd:".length()).strip(), 16))
          .findFirst()
          .orElse(-1L);
    } catch (IOException e) {
      return -1;
    }
  }

  /**
   * By access(2). {@link java.nio.file.FileStore} would tell of the disk's first mount, and not of
   * what the unit has mounted there. One that is missing is told of elsewhere.
   */
  private static boolean isReadOnly(Path directory) {
    return Files.isDirectory(directory) && !Files.isWritable(directory);
  }

  /** What keeps versions of a set from going live on this host; empty for nothing. */
  Optional<Warning> objection(FileSet set) {
    List<String> missing = new ArrayList<>();
    if (readOnly.test(set.path())) {
      missing.add(set.path() + " is read-only for the daemon");
    }
    if (!set.check().isEmpty() && ((capabilities >>> CAP_SYS_ADMIN) & 1) == 0) {
      missing.add("the file set's check command needs CAP_SYS_ADMIN");
    }
    return missing.isEmpty()
        ? Optional.empty()
        : Optional.of(
            WarningCatalogue.FILES_SANDBOX.with(
                "file set "
                    + set.name()
                    + ": no version can be installed on this member, because the systemd unit is"
                    + " too restrictive: "
                    + String.join("; ", missing),
                WarningField.SUBJECT.is(Subjects.ofFileSet(set.name()))));
  }
}
