package io.ssyncd.daemon;

import io.ssyncd.log.io.ErrorText;
import io.ssyncd.log.process.ProcessLauncher;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sets the process name that {@code pgrep}, {@code killall} and {@code top} show.
 *
 * <p>The kernel names a process after its executable, here {@code java}. Writing to {@code
 * /proc/self/comm} renames the process (see proc(5)); the kernel keeps the first 15 bytes.
 */
final class ProcessRenamer {
  private static final Logger log = LoggerFactory.getLogger(ProcessRenamer.class);
  private static final Path COMM = Path.of("/proc/self/comm");

  /** The kernel's TASK_COMM_LEN (16) minus the terminating NUL. */
  static final int MAX_BYTES = 15;

  private static final Pattern RELEASE = Pattern.compile("([0-9]{1,4})\\.([0-9]{1,4})");

  private ProcessRenamer() {}

  /**
   * Renames this process. A failure, as in a container without /proc, is only logged.
   *
   * @param name the new name, of 1 to {@value #MAX_BYTES} bytes
   */
  public static void renameCurrentProcess(String name) {
    byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
    if (bytes.length == 0 || bytes.length > MAX_BYTES) {
      throw new IllegalArgumentException(
          "the process name '" + name + "' must have 1 to " + MAX_BYTES + " bytes");
    }
    try {
      Files.write(COMM, bytes);
    } catch (IOException e) {
      log.debug("Cannot set the process name to {}: {}", name, ErrorText.describe(e));
    }
  }

  /**
   * Starts an idle child process with the daemon's name, so that keepalived can detect the daemon
   * on Linux before 5.15. Those kernels do not notify keepalived when a process renames itself, but
   * they do when a program starts. The child exits when this process exits.
   *
   * @param kernelRelease the kernel version, such as 5.10.0-28-amd64
   * @param executableSymlink the symbolic link to re-create and execute; its file name becomes the
   *     child's process name
   * @return the child, or null if none is needed or its start failed, which is logged. The caller
   *     must keep the reference, or else the child exits.
   */
  static @Nullable Process startHelperProcessForKeepalived(
      String kernelRelease, Path executableSymlink) {
    Matcher release = RELEASE.matcher(kernelRelease);
    if (!release.lookingAt() || kernelReportsProcessRenames(release.group(1), release.group(2))) {
      return null;
    }
    try {
      if (Files.isSymbolicLink(executableSymlink)) {
        // Replace a symbolic link that already exists at this path. The link is about to be
        // executed, and an existing one could point to an untrusted program.
        Files.delete(executableSymlink);
      }
      Files.createSymbolicLink(executableSymlink, Path.of("/bin/cat"));
      // Start a helper process that has the symbolic link's name and lives as long as the daemon.
      // The helper is /bin/cat, which blocks reading a pipe from the daemon. When the daemon exits,
      // the pipe closes and cat exits too.
      return new ProcessLauncher(List.of(executableSymlink.toString()))
          .editEnvironment(Map::clear)
          .discardOutput()
          .start()
          .process();
    } catch (IOException e) {
      log.warn(
          "If keepalived uses vrrp_track_process, reload keepalived, or it may not notice that"
              + " ssyncd has started. Linux {} does not notify keepalived when ssyncd sets its"
              + " process name, and ssyncd's helper process for such kernels failed to start.",
          kernelRelease,
          e);
      return null;
    }
  }

  private static boolean kernelReportsProcessRenames(String major, String minor) {
    int version = Integer.parseInt(major);
    return version > 5 || version == 5 && Integer.parseInt(minor) >= 15;
  }
}
