package io.ssyncd.files.tree;

import java.util.List;
import java.util.regex.Pattern;

/**
 * What of a tree is left alone: what the configuration says, and what editors and dpkg keep beside
 * a file. What sed and rsync write under a random name cannot be told from a user's file, such as
 * {@code .env.local1}: it is open until it is renamed, and waited for as any such file is.
 *
 * <p>A pattern with a slash is a path from the tree's directory on, another one a name anywhere;
 * {@code *} and {@code ?} stand for no slash. Of a directory, all that is in it is left alone too.
 */
final class Excludes {
  private static final Pattern TEMPORARY =
      Pattern.compile(
          String.join(
              "|",
              "\\..*\\.sw[a-z]", // vim, nano
              "4913", // vim tries with it whether it may write
              ".+~", // vim, emacs, nano
              "#.*#", // emacs
              "\\.#.*", // emacs's lock, a link that leads nowhere
              "\\.certbot\\.lock", // certbot keeps it open while its deploy hooks run
              ".*\\.dpkg-(new|tmp)"));

  private final List<Pattern> names;
  private final List<Pattern> paths;

  Excludes(List<String> patterns) {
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
    return isTemporary(name)
        || names.stream().anyMatch(each -> each.matcher(name).matches())
        || paths.stream().anyMatch(each -> each.matcher(path).matches());
  }

  static boolean isTemporary(String name) {
    return TEMPORARY.matcher(name).matches();
  }
}
