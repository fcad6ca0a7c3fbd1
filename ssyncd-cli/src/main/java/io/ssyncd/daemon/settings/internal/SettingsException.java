package io.ssyncd.daemon.settings.internal;

import java.util.List;
import java.util.stream.Collectors;

/**
 * Thrown when the configuration file is unreadable or invalid. Each problem names its file, line
 * and key.
 */
public final class SettingsException extends Exception {
  private static final long serialVersionUID = 1L;

  private final transient List<String> problems;

  public SettingsException(List<String> problems) {
    super(String.join(System.lineSeparator(), problems));
    this.problems = List.copyOf(problems);
  }

  SettingsException(String problem, Throwable cause) {
    super(problem, cause);
    this.problems = List.of(problem);
  }

  public List<String> problems() {
    return problems;
  }

  /** Returns only the files and lines of the problems, whose texts can quote secrets. */
  public String describeLocations() {
    return problems.stream()
        .map(problem -> problem.replaceFirst("(?s): .*", ""))
        .distinct()
        .collect(Collectors.joining(", "));
  }
}
