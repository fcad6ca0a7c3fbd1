package io.ssyncd.source.recent;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Settings for the {@code conntrack} program, whose new-flow events trigger early scans of the
 * xt_recent tables.
 *
 * @param wanted whether to run the program
 * @param program the program's path; if empty, Debian's standard locations are searched
 */
public record Conntrack(boolean wanted, Optional<Path> program) {
  /** Uses conntrack if it is installed in a standard location. */
  public static final Conntrack AUTO = new Conntrack(true, Optional.empty());

  /** Disables the use of conntrack. */
  public static final Conntrack OFF = new Conntrack(false, Optional.empty());

  private static final List<Path> DEFAULT_PATHS =
      List.of(Path.of("/usr/sbin/conntrack"), Path.of("/sbin/conntrack"));

  /** Returns settings that require the conntrack program at the given path. */
  public static Conntrack by(Path program) {
    return new Conntrack(true, Optional.of(program));
  }

  /** Returns the path of the program to run, or empty if conntrack is disabled or not installed. */
  Optional<Path> findProgram() {
    if (!wanted || program.isPresent()) {
      return program.filter(path -> wanted);
    }
    return DEFAULT_PATHS.stream().filter(Files::isExecutable).findFirst();
  }
}
