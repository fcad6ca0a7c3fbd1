package io.ssyncd.data;

import org.jspecify.annotations.Nullable;

/**
 * A state of a set, as the log has it. Times are by the clock of who took it, since 1970.
 *
 * @param currentMs when the live set was last seen to be still the same
 * @param written about how many bytes this and all earlier generations have brought
 */
public record Generation(Snapshot snapshot, long takenMs, long currentMs, long written) {
  /** What it is called. */
  public GenerationName name() {
    return snapshot.name();
  }

  /** Whether it comes later than another of its line, or there is no other. */
  public boolean isAfter(@Nullable Generation other) {
    return other == null || name().number() > other.name().number();
  }
}
