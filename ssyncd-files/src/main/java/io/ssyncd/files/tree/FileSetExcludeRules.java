package io.ssyncd.files.tree;

import io.ssyncd.files.Manifest;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Decides which paths of a file set are not replicated:
 *
 * <ul>
 *   <li>paths that match an {@code exclude} pattern
 *   <li>top-level names that match no {@code only} pattern, if that setting is used
 *   <li>temporary files of editors and dpkg
 * </ul>
 *
 * <p>A pattern with a slash is a path relative to the file set's directory. Any other pattern
 * matches a name at any depth. {@code *} and {@code ?} never match a slash. Excluding a directory
 * excludes its contents.
 *
 * <p>Temporary files of sed and rsync are not excluded, because their random names resemble user
 * files such as {@code .env.local1}. They stay open until they are renamed, and publishing waits
 * for open files. {@link FileSetScanner} recognizes the file {@code 4913} of vim, because its name
 * alone does not identify it.
 */
public final class FileSetExcludeRules {
  private static final Pattern TEMPORARY =
      Pattern.compile(
          String.join(
              "|",
              // .NAME.swp and similar names are swap files of vim and nano.
              "\\..*\\.sw[a-z]",
              ".+~", // NAME~ is a backup file of vim, emacs or nano.
              "#.*#", // #NAME# is an auto-save file of emacs.
              "\\.#.*", // .#NAME is a lock file of emacs, which is a dangling symbolic link.
              "\\.certbot\\.lock", // certbot keeps .certbot.lock open while its deploy hooks run.
              ".*\\.dpkg-(new|tmp)"));

  private final List<Pattern> names;
  private final List<Pattern> paths;
  private final List<Pattern> only;

  public FileSetExcludeRules(List<String> patterns) {
    this(patterns, List.of());
  }

  FileSetExcludeRules(List<String> patterns, List<String> only) {
    this.only = only.stream().map(FileSetExcludeRules::compileGlob).toList();
    names =
        patterns.stream()
            .filter(each -> !isPathPattern(each))
            .map(FileSetExcludeRules::compileGlob)
            .toList();
    paths =
        patterns.stream()
            .filter(FileSetExcludeRules::isPathPattern)
            .map(FileSetExcludeRules::compileGlob)
            .toList();
  }

  /**
   * Returns whether a pattern is a path rather than a name. A trailing slash does not count,
   * because it only marks a directory, as in rsync.
   */
  private static boolean isPathPattern(String pattern) {
    return pattern.replaceFirst("/+$", "").contains("/");
  }

  private static Pattern compileGlob(String pattern) {
    String quoted = Pattern.quote(pattern.replaceFirst("/+$", "").replaceFirst("^/+", ""));
    return Pattern.compile(
        quoted.replace("*", "\\E[^/]*\\Q").replace("?", "\\E[^/]\\Q"), Pattern.DOTALL);
  }

  /** Returns whether a path is ignored, assuming that its parent directory is not ignored. */
  boolean isExcluded(String path) {
    String name = path.substring(path.lastIndexOf('/') + 1);
    return isTemporaryFileName(name) || isExcludedByConfig(path, name);
  }

  /** Like {@link #isExcluded}, but without the implicit rule for temporary files. */
  public boolean isExcludedByConfig(String path) {
    return isExcludedByConfig(path, path.substring(path.lastIndexOf('/') + 1));
  }

  private boolean isExcludedByConfig(String path, String name) {
    return !matchesIncludePatterns(path)
        || names.stream().anyMatch(each -> each.matcher(name).matches())
        || paths.stream().anyMatch(each -> each.matcher(path).matches());
  }

  private boolean matchesIncludePatterns(String path) {
    if (only.isEmpty()) {
      return true;
    }
    int slash = path.indexOf('/');
    String top = slash < 0 ? path : path.substring(0, slash);
    return only.stream().anyMatch(each -> each.matcher(top).matches());
  }

  /**
   * Returns a copy of the manifest with just the paths that this member's {@code only} setting
   * allows. That setting is an allowlist of top-level names. The manifest may contain other paths
   * if its publisher did not use the setting.
   */
  Manifest filterManifestByIncludePatterns(Manifest version) {
    return only.isEmpty()
        ? version
        : new Manifest(
            version.entries().stream()
                .filter(each -> matchesIncludePatterns(each.path()))
                .toList());
  }

  static boolean isTemporaryFileName(String name) {
    return TEMPORARY.matcher(name).matches();
  }
}
