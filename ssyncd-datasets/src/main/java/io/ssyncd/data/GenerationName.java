package io.ssyncd.data;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What a generation is called, such as {@code 7-812}: by no clock and no zone.
 *
 * @param epoch of the leader that took it; 0 for what is only taken to be set aside
 * @param number larger than that of each generation that it descends from
 */
public record GenerationName(long epoch, long number) {
  private static final Pattern SNAPSHOT =
      Pattern.compile("ssyncd-(0|[1-9]\\d{0,17})-([1-9]\\d{0,17})");

  /** Of a snapshot's name; empty for those of others. */
  public static Optional<GenerationName> ofSnapshot(String name) {
    Matcher ours = SNAPSHOT.matcher(name);
    return ours.matches()
        ? Optional.of(
            new GenerationName(Long.parseLong(ours.group(1)), Long.parseLong(ours.group(2))))
        : Optional.empty();
  }

  /** What its snapshots are called. */
  public String snapshot() {
    return "ssyncd-" + this;
  }

  @Override
  public String toString() {
    return epoch + "-" + number;
  }
}
