package io.ssyncd.testkit;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * A simulated wall clock that a test can shift while a host's processes run. The processes preload
 * {@code clock/movable_clock.c}, which adds an offset from a memory-mapped file to the time of day.
 * Monotonic clocks are unaffected, as with a real clock change. gcc compiles the library once per
 * JVM.
 */
public final class MovableClock {
  private static final String SOURCE = "/clock/movable_clock.c";
  private static final String OFFSET_VARIABLE = "SSYNCD_TEST_CLOCK";

  private final Path offset;
  private Duration moved = Duration.ZERO;

  private MovableClock(Path offset) {
    this.offset = offset;
  }

  /** Returns why the clock's preload library could not be compiled, or empty if it is available. */
  public static Optional<String> unavailableReason() {
    return PreloadLibrary.BUILT.compileError();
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
    PreloadLibrary built = PreloadLibrary.BUILT;
    built
        .compileError()
        .ifPresent(
            why -> {
              throw new IllegalStateException("no movable clock: " + why);
            });
    return Map.of("LD_PRELOAD", built.file().toString(), OFFSET_VARIABLE, offset.toString());
  }

  /** Shifts the clock forward or backward, relative to its current setting. */
  public void shiftTime(Duration by) {
    moved = moved.plus(by);
    writeClockOffsetFile();
  }

  private void writeClockOffsetFile() {
    ByteBuffer nanos = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.nativeOrder());
    nanos.putLong(moved.toNanos()).flip();
    try (FileChannel file =
        FileChannel.open(offset, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      file.write(nanos, 0);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The compiled preload library, or the error that prevented its compilation. */
  private record PreloadLibrary(Path file, Optional<String> compileError) {
    static final PreloadLibrary BUILT = build();

    private static PreloadLibrary build() {
      try {
        Path directory = Files.createTempDirectory("ssyncd-clock");
        directory.toFile().deleteOnExit();
        Path source = directory.resolve("movable_clock.c");
        Path library = directory.resolve("movable_clock.so");
        source.toFile().deleteOnExit();
        library.toFile().deleteOnExit();
        try (InputStream text =
            Objects.requireNonNull(MovableClock.class.getResourceAsStream(SOURCE))) {
          Files.copy(text, source);
        }
        // Run gcc through env, so that a missing gcc yields an error message instead of an
        // exception.
        ExternalCommand.ExitCodeAndOutput compiled =
            ExternalCommand.run(
                List.of("env", "gcc", "-O2", "-shared", "-fPIC", "-o", "" + library, "" + source));
        return new PreloadLibrary(
            library,
            compiled.exitCode() == 0 ? Optional.empty() : Optional.of(compiled.stderr().strip()));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
