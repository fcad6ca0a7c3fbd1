package io.ssyncd.testkit;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/**
 * A simulated wall clock that a test can shift while a host's processes run. The processes preload
 * {@code clock/movable_clock.c}, which adds an offset from a memory-mapped file to the time of day.
 * Monotonic clocks are unaffected, as with a real clock change. gcc compiles the library once per
 * JVM.
 */
public final class MovableClock {
  private static final PreloadLibrary LIBRARY = PreloadLibrary.compile("/clock/movable_clock.c");
  private static final String OFFSET_VARIABLE = "SSYNCD_TEST_CLOCK";

  private final Path offset;
  private Duration moved = Duration.ZERO;

  private MovableClock(Path offset) {
    this.offset = offset;
  }

  /** Returns why the clock's preload library could not be compiled, or empty if it is available. */
  public static Optional<String> unavailableReason() {
    return LIBRARY.compileError();
  }

  /**
   * Creates a clock that initially shows the real time.
   *
   * @param offsetFile the file to create for the clock's offset
   */
  public static MovableClock create(Path offsetFile) {
    MovableClock made = new MovableClock(offsetFile);
    made.writeClockOffsetFile();
    return made;
  }

  /** Returns the environment variables that make a process use this clock. */
  public Map<String, String> environmentVariables() {
    return LIBRARY.environment(OFFSET_VARIABLE, offset);
  }

  /** Shifts the clock forward or backward, relative to its current setting. */
  public void shiftTime(Duration by) {
    moved = moved.plus(by);
    writeClockOffsetFile();
  }

  private void writeClockOffsetFile() {
    PreloadLibrary.writeNanos(offset, moved);
  }
}
