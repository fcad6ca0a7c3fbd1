package io.ssyncd.daemon.settings;

import java.util.List;

/**
 * Thrown when the configuration file is unreadable or invalid. Each problem names its file, line
 * and key.
 */
public final class SettingsException extends Exception {
  private static final long serialVersionUID = 1L;

  private final transient List<String> problems;

  /** Creates an exception from a list of error messages, one per problem. */
  public SettingsException(List<String> problems) {
    super(String.join(System.lineSeparator(), problems));
    this.problems = List.copyOf(problems);
  }

  /** Creates an exception for a file that could not be read or parsed. */
  SettingsException(String problem, Throwable cause) {
    super(problem, cause);
    this.problems = List.of(problem);
  }

  /** Returns one error message for each problem found in the configuration file. */
  public List<String> problems() {
    return problems;
  }
}
