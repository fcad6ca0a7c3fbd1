package io.ssyncd.source.recent;

import java.nio.file.FileSystems;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.util.List;
import java.util.regex.PatternSyntaxException;

/**
 * Selects xt_recent tables by glob patterns. Table names are file names, so the file glob syntax
 * applies.
 */
final class RecentTableGlobs {
  private final List<PathMatcher> globs;

  /**
   * Compiles the patterns.
   *
   * @throws IllegalArgumentException if a pattern is invalid; the message names the pattern
   */
  RecentTableGlobs(List<String> globs) {
    this.globs = globs.stream().map(RecentTableGlobs::compile).toList();
  }

  /**
   * Returns whether any pattern matches the table name. A name that is not a valid file name on
   * this host never matches.
   */
  boolean matches(String table) {
    try {
      Path name = Path.of(table);
      return globs.stream().anyMatch(glob -> glob.matches(name));
    } catch (InvalidPathException e) {
      return false;
    }
  }

  static PathMatcher compile(String glob) {
    try {
      return FileSystems.getDefault().getPathMatcher("glob:" + glob);
    } catch (PatternSyntaxException e) {
      throw new IllegalArgumentException("invalid glob pattern for table names: " + glob, e);
    }
  }
}
