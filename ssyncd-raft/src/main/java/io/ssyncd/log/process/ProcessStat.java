package io.ssyncd.log.process;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * Some fields of {@code /proc/PID/stat}, as proc(5) describes them.
 *
 * @param startTicks the start time in hundredths of a second since the boot
 * @param environmentEnd the address at which the environment ends; 0 during an exec
 */
public record ProcessStat(
    long pid, String name, char state, long parent, long startTicks, long environmentEnd) {
  public static Optional<ProcessStat> read(long pid) {
    return read(Path.of("/proc/" + pid));
  }

  /** Returns empty if the process has exited, or if this user may not inspect it. */
  public static Optional<ProcessStat> read(Path process) {
    try {
      String line = Files.readString(process.resolve("stat"), StandardCharsets.ISO_8859_1);
      // The name may contain parentheses and spaces.
      int open = line.indexOf('(');
      int close = line.lastIndexOf(')');
      String[] rest = line.substring(close + 2).split(" ", -1);
      return Optional.of(
          new ProcessStat(
              Long.parseLong(line.substring(0, open - 1)),
              line.substring(open + 1, close),
              rest[0].charAt(0),
              Long.parseLong(rest[1]),
              Long.parseLong(rest[19]),
              Long.parseUnsignedLong(rest[48])));
    } catch (IOException | IndexOutOfBoundsException gone) {
      return Optional.empty();
    }
  }

  /** A zombie counts as exited, because it has released its resources. */
  public boolean isAlive() {
    return state != 'Z' && state != 'X';
  }

  /** Returns the time since the process started, given the time since the boot. */
  public Duration ageAt(Duration uptime) {
    return uptime.minusMillis(startTicks * 10);
  }
}
