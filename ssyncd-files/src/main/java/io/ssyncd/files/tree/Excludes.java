package io.ssyncd.files.tree;

import io.ssyncd.files.Manifest;
import java.util.List;
import java.util.regex.Pattern;

/**
 * What of a tree is left alone: what the configuration says, and what editors and dpkg keep beside
 * a file. What sed and rsync write under a random name cannot be told from a user's file, such as
 * {@code .env.local1}: it is open until it is renamed, and waited for as any such file is.
 *
 * <p>A pattern with a slash is a path from the tree's directory on, another one a name anywhere;
 * {@code *} and {@code ?} stand for no slash. Of a directory, all that is in it is left alone too.
 *
 * <p>If the set has {@code only} patterns, every other name at the top of the tree is left alone.
 */
final class Excludes {
  private static final String VIM_PROBE = "4913";

  private static final Pattern TEMPORARY =
      Pattern.compile(
          String.join(
              "|",
              "\\..*\\.sw[a-z]", // vim, nano
              VIM_PROBE, // vim tries with it whether it may write
              ".+~", // vim, emacs, nano
              "#.*#", // emacs
              "\\.#.*", // emacs's lock, a link that leads nowhere
              "\\.certbot\\.lock", // certbot keeps it open while its deploy hooks run
              ".*\\.dpkg-(new|tmp)"));

  private final List<Pattern> names;
  private final List<Pattern> paths;
  private final List<Pattern> only;

  Excludes(List<String> patterns) {
    this(patterns, List.of());
  }

  Excludes(List<String> patterns, List<String> only) {
    this.only = only.stream().map(Excludes::compile).toList();
    names = patterns.stream().filter(each -> !isPath(each)).map(Excludes::compile).toList();
    paths = patterns.stream().filter(Excludes::isPath).map(Excludes::compile).toList();
  }

  /** A slash at the end says that it is a directory, as rsync's users write it. */
  private static boolean isPath(String pattern) {
    return bare(pattern, "/+$").contains("/");
  }

  private static Pattern compile(String pattern) {
    String quoted = Pattern.quote(bare(bare(pattern, "/+$"), "^/+"));
    return Pattern.compile(
        quoted.replace("*", "\\E[^/]*\\Q").replace("?", "\\E[^/]\\Q"), Pattern.DOTALL);
  }

  private static String bare(String pattern, String without) {
    return pattern.replaceFirst(without, "");
  }

  /** Whether an entry is left alone whose directory is not. */
  boolean has(String path) {
    String name = path.substring(path.lastIndexOf('/') + 1);
    return isTemporary(name) || isConfigured(path, name);
  }

  /** Returns whether an entry is left alone only because it is named like vim's test file. */
  boolean isVimProbe(String path) {
    return (path.equals(VIM_PROBE) || path.endsWith("/" + VIM_PROBE))
        && !isConfigured(path, VIM_PROBE);
  }

  private boolean isConfigured(String path, String name) {
    return !isSelected(path)
        || names.stream().anyMatch(each -> each.matcher(name).matches())
        || paths.stream().anyMatch(each -> each.matcher(path).matches());
  }

  private boolean isSelected(String path) {
    if (only.isEmpty()) {
      return true;
    }
    int slash = path.indexOf('/');
    String top = slash < 0 ? path : path.substring(0, slash);
    return only.stream().anyMatch(each -> each.matcher(top).matches());
  }

  /**
   * Returns the part of a version that {@code only} selects. A version has more if it is older than
   * the setting, or if its author lacked the setting.
   */
  Manifest selected(Manifest version) {
    return only.isEmpty()
        ? version
        : new Manifest(version.entries().stream().filter(each -> isSelected(each.path())).toList());
  }

  static boolean isTemporary(String name) {
    return TEMPORARY.matcher(name).matches();
  }
}
