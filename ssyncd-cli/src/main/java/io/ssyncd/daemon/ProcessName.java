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
 * The name by which {@code pgrep}, {@code killall} and {@code top} know the process.
 *
 * <p>The kernel calls a process after the program it executed: {@code java}. A thread may rename
 * its process by writing to {@code /proc/self/comm} (proc(5)); the kernel keeps the first 15 bytes.
 */
public final class ProcessName {
  private static final Logger log = LoggerFactory.getLogger(ProcessName.class);
  private static final Path COMM = Path.of("/proc/self/comm");

  /** TASK_COMM_LEN of the kernel, 16, less the NUL. */
  static final int MAX_BYTES = 15;

  private static final Pattern RELEASE = Pattern.compile("([0-9]{1,4})\\.([0-9]{1,4})");

  private ProcessName() {}

  /**
   * Renames this process. Where that is not possible (no /proc, a hardened container) the process
   * keeps its name and goes on: only scripts that look for it by name notice.
   *
   * @param name of 1 to {@value #MAX_BYTES} bytes
   */
  public static void set(String name) {
    byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
    if (bytes.length == 0 || bytes.length > MAX_BYTES) {
      throw new IllegalArgumentException(
          "the process name '" + name + "' must have 1 to " + MAX_BYTES + " bytes");
    }
    try {
      Files.write(COMM, bytes);
    } catch (IOException e) {
      log.debug("Cannot set the process name to {}: {}", name, ErrorText.of(e));
    }
  }

  /**
   * Until Linux 5.15 nobody is told of a name that was written to {@code /proc}, only of programs
   * that begin: keepalived's process tracking never finds a daemon that was started after it. There
   * a small process begins under that name, and ends with this one, however that ends.
   *
   * @param kernel its release, such as 5.10.0-28-amd64
   * @param link of that name, which is made anew; nothing else there is touched
   * @return that process, which ends when it is no longer referred to; null if none is needed, or
   *     none could be started, which the log says
   */
  static @Nullable Process beside(String kernel, Path link) {
    Matcher release = RELEASE.matcher(kernel);
    if (!release.lookingAt() || tellsOfNames(release.group(1), release.group(2))) {
      return null;
    }
    try {
      if (Files.isSymbolicLink(link)) {
        Files.delete(link); // wherever it leads, that is not run
      }
      Files.createSymbolicLink(link, Path.of("/bin/cat"));
      // It reads from this process, which writes nothing.
      return new ProcessLauncher(List.of(link.toString()))
          .editEnvironment(Map::clear)
          .discardOutput()
          .start()
          .process();
    } catch (IOException e) {
      log.warn(
          "If keepalived uses vrrp_track_process, reload keepalived, or it may not notice that"
              + " ssyncd has started. Linux {} does not notify keepalived when ssyncd sets its"
              + " process name, and ssyncd's helper process for such kernels failed to start.",
          kernel,
          e);
      return null;
    }
  }

  private static boolean tellsOfNames(String major, String minor) {
    int version = Integer.parseInt(major);
    return version > 5 || version == 5 && Integer.parseInt(minor) >= 15;
  }
}
