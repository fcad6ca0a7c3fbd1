package io.ssyncd.cli;

import ch.qos.logback.classic.pattern.ClassicConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LevelToSyslogSeverity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Starts a log line with its syslog priority, such as {@code <4>}, if standard error is the systemd
 * journal. The journal removes the prefix, and {@code journalctl -p warning} then finds the line.
 */
public final class JournalPriority extends ClassicConverter {
  private final boolean journal;

  /** Logback calls this constructor. */
  public JournalPriority() {
    this(System.getenv("JOURNAL_STREAM"), Path.of("/proc/self/fd/2"));
  }

  /**
   * Detects whether standard error is connected to the systemd journal. The variable {@code
   * JOURNAL_STREAM} alone does not prove this, because a child process inherits it even if the
   * child's output is redirected. Its value is therefore compared with the device and inode of
   * standard error; see systemd.exec(5).
   *
   * @param journalStream the value of {@code JOURNAL_STREAM}, as {@code DEVICE:INODE}; null outside
   *     systemd
   */
  JournalPriority(@Nullable String journalStream, Path standardError) {
    journal = journalStream != null && isJournalStream(journalStream, standardError);
  }

  private boolean isJournalStream(String journalDeviceAndInode, Path stream) {
    try {
      Map<String, Object> ids = Files.readAttributes(stream, "unix:dev,ino");
      return journalDeviceAndInode.equals(ids.get("dev") + ":" + ids.get("ino"));
    } catch (IOException e) {
      // Report the error on standard error, because Logback is still starting and cannot log yet.
      System.err.println(
          "ssyncd: Cannot mark log lines with their severity for the systemd journal: " + e);
      return false;
    }
  }

  @Override
  public String convert(ILoggingEvent event) {
    return journal ? "<" + LevelToSyslogSeverity.convert(event) + ">" : "";
  }
}
