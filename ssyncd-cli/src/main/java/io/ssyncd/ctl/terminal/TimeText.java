package io.ssyncd.ctl.terminal;

import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;

/** Formats durations and timestamps for operators. */
public final class TimeText {
  private TimeText() {}

  /** Formats a duration in its two largest units, such as {@code 3 h 2 min}. */
  public static String formatDuration(Duration age) {
    if (age.isNegative() || age.toSeconds() < 1) {
      return "0 s";
    }
    if (age.toMinutes() < 1) {
      return age.toSeconds() + " s";
    }
    if (age.toHours() < 1) {
      return age.toMinutes() + " min " + age.toSecondsPart() + " s";
    }
    if (age.toDays() < 1) {
      return age.toHours() + " h " + age.toMinutesPart() + " min";
    }
    return age.toDays() + " d " + age.toHoursPart() + " h";
  }

  /**
   * Formats the time since an ISO 8601 timestamp with a single unit, such as {@code 3 h ago}.
   * Returns a dash if the timestamp is missing or invalid.
   */
  public static String formatAgo(String time, Instant now) {
    try {
      return formatAgo(Duration.between(Instant.parse(time), now));
    } catch (DateTimeParseException none) {
      return "-";
    }
  }

  /** Formats an age in its largest unit, such as {@code 3 h ago}. */
  public static String formatAgo(Duration age) {
    return formatDuration(age).replaceFirst("^(\\d+ \\S+).*", "$1") + " ago";
  }

  /**
   * Formats an ISO 8601 timestamp without fractional seconds, such as {@code 2026-01-01T00:00:00Z}.
   * Returns a dash if the timestamp is empty.
   */
  public static String formatTimestamp(String time) {
    return time.isEmpty() ? "-" : time.replaceFirst("\\.\\d+Z$", "Z");
  }

  /** Formats milliseconds since 1970 as an ISO 8601 timestamp without fractional seconds. */
  public static String formatTimestamp(long ms) {
    return Instant.ofEpochMilli(ms).truncatedTo(ChronoUnit.SECONDS).toString();
  }
}
