package io.ssyncd.source.program;

import io.ssyncd.node.Strangers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Whether a program may be run: the daemon is mostly root, so not one that everybody on this host
 * can change or replace; one that some others can is run, see {@link Strangers}. To be asked before
 * each run, for modes change.
 */
public final class ProgramFile {
  private ProgramFile() {}

  /** Why the program cannot, or must not, be run; empty if it can. Looks at the file. */
  public static Optional<String> objection(String program) {
    try {
      return objection(Path.of(program));
    } catch (InvalidPathException e) {
      return Optional.of("the program name is not a valid path: " + e.getReason());
    }
  }

  /** Why the program cannot, or must not, be run; empty if it can. Looks at the file. */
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
              .map(way -> text(program, real, way.at()))
              .findFirst();
    } catch (IOException e) {
      return Optional.of("cannot check the permissions of " + program + ": " + e);
    }
  }

  /** Whoever can write to any directory on the way can put another tree there. */
  private static String text(Path program, Path real, Path open) {
    return open.equals(real)
        ? real + " is writable by every user on this host; run chmod o-w " + real
        : program + " can be replaced by every user on this host; run chmod o-w " + open;
  }
}
