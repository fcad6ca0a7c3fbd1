package io.ssyncd.daemon.files;

import io.ssyncd.files.FileSet;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.FileSetWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningSubjectNames;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Checks that the daemon's systemd unit grants the privileges that a file set needs. The default
 * unit does not; deploy/systemd/files.conf adds them. Without this check, the operator would see
 * only kernel errors that do not mention the unit.
 */
final class SystemdSandboxCheck {
  /** The capability's bit number, from {@code linux/capability.h}. */
  private static final int CAP_SYS_ADMIN = 21;

  private final long capabilities;
  private final Predicate<Path> readOnly;

  /**
   * @param capabilities the capability bounding set of this process and its children
   * @param readOnly tests whether a directory is read-only for this process
   */
  SystemdSandboxCheck(long capabilities, Predicate<Path> readOnly) {
    this.capabilities = capabilities;
    this.readOnly = readOnly;
  }

  /**
   * Creates a sandbox check for the current process. If the process's Linux capabilities cannot be
   * read, the check assumes that all are granted. A missing capability is then reported by the
   * operation that needs it.
   */
  static SystemdSandboxCheck forCurrentProcess() {
    return new SystemdSandboxCheck(
        readCapabilityBoundingSet(Path.of("/proc/self/status")), SystemdSandboxCheck::isReadOnly);
  }

  private static long readCapabilityBoundingSet(Path procStatusFile) {
    try (var lines = Files.lines(procStatusFile)) {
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
   * Returns whether an existing directory is read-only for this process. Returns false for a
   * missing directory, because another check reports that problem.
   *
   * <p>The method uses access(2), because {@link java.nio.file.FileStore} would overlook the
   * read-only bind mounts that systemd creates for the daemon.
   */
  private static boolean isReadOnly(Path directory) {
    return Files.isDirectory(directory) && !Files.isWritable(directory);
  }

  /**
   * Returns a warning if the systemd unit prevents this host from installing versions of the file
   * set.
   */
  Optional<Warning> checkForMissingPrivileges(FileSet set) {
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
            FileSetWarning.FILES_SANDBOX.createWarning(
                "file set "
                    + set.name()
                    + ": no version can be installed on this member, because the systemd unit is"
                    + " too restrictive: "
                    + String.join("; ", missing),
                WarningField.SUBJECT.withValue(WarningSubjectNames.subjectForFileSet(set.name()))));
  }
}
