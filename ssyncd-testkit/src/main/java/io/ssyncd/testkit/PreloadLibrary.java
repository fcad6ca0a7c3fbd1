package io.ssyncd.testkit;

import static java.util.Objects.requireNonNull;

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
import java.util.Optional;

/**
 * A compiled library for {@code LD_PRELOAD}, or the error that prevented its compilation. The
 * library maps a control file that holds one duration.
 */
record PreloadLibrary(Path file, Optional<String> compileError) {
  static PreloadLibrary compile(String resource) {
    try {
      Path directory = Files.createTempDirectory("ssyncd-preload");
      directory.toFile().deleteOnExit();
      Path source = directory.resolve("preload.c");
      Path library = directory.resolve("preload.so");
      source.toFile().deleteOnExit();
      library.toFile().deleteOnExit();
      try (InputStream text = requireNonNull(PreloadLibrary.class.getResourceAsStream(resource))) {
        Files.copy(text, source);
      }
      // Run gcc through env, so that a missing gcc yields an error message instead of an exception.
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

  Map<String, String> environment(String variable, Path controlFile) {
    if (compileError.isPresent()) {
      throw new IllegalStateException("The library was not compiled: " + compileError.get());
    }
    return Map.of("LD_PRELOAD", file.toString(), variable, controlFile.toString());
  }

  /** Overwrites the file in place, because running processes have mapped it. */
  static void writeNanos(Path controlFile, Duration value) {
    ByteBuffer nanos = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.nativeOrder());
    nanos.putLong(value.toNanos()).flip();
    try (FileChannel channel =
        FileChannel.open(controlFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      channel.write(nanos, 0);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
