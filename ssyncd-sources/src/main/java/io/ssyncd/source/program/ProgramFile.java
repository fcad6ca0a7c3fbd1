package io.ssyncd.source.program;

import io.ssyncd.node.internal.Strangers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Checks whether an external program is safe to run. Check before each run, because permissions can
 * change.
 *
 * <p>A program is refused if every local user can modify or replace it, because the daemon usually
 * runs it as root. A program that only certain other users can modify is still allowed; see {@link
 * Strangers}.
 */
public final class ProgramFile {
  private ProgramFile() {}

  /**
   * Checks the program file and returns the reason why it cannot or must not be run, or empty if it
   * may be run.
   */
  public static Optional<String> objection(String program) {
    try {
      Path path = Path.of(program);
      String firstWord = program.replaceFirst("(?s)\\s.*", "");
      if (!firstWord.equals(program) && !Files.exists(path)) {
        // The other words are probably arguments, which are private.
        return Optional.of(
            "\"" + firstWord + " ...\" does not exist; write a program with arguments as a list");
      }
      return objection(path);
    } catch (InvalidPathException e) {
      return Optional.of("the program name is not a valid path: " + e.getReason());
    }
  }

  /**
   * Checks the program file and returns the reason why it cannot or must not be run, or empty if it
   * may be run.
   */
  public static Optional<String> objection(Path program) {
    if (!program.isAbsolute()) {
      return Optional.of(program + " is not an absolute path");
    }
    if (!Files.exists(program)) {
      String why = Files.notExists(program) ? " does not exist" : " is not accessible to this user";
      return Optional.of(program + why);
    }
    if (!Files.isRegularFile(program)) {
      return Optional.of(program + " is not a regular file");
    }
    if (!Files.isExecutable(program)) {
      return Optional.of(program + " is not executable; run chmod +x on it");
    }
    try {
      Path real = program.toRealPath();
      return new Strangers()
          .ways(program).stream()
              .filter(Strangers.Way::everybody)
              .map(way -> buildWorldWritableError(program, real, way.at()))
              .findFirst();
    } catch (IOException e) {
      return Optional.of("cannot check the permissions of " + program + ": " + e);
    }
  }

  /**
   * Builds the error message for a world-writable program or parent directory. Write access to any
   * parent directory allows replacing the program.
   */
  private static String buildWorldWritableError(
      Path program, Path resolvedProgram, Path worldWritablePath) {
    return worldWritablePath.equals(resolvedProgram)
        ? resolvedProgram
            + " is writable by every user on this host; run chmod o-w "
            + resolvedProgram
        : program
            + " can be replaced by every user on this host; run chmod o-w "
            + worldWritablePath;
  }
}
