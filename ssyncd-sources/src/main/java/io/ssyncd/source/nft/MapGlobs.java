package io.ssyncd.source.nft;

import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * A choice of names: {@code *} stands for any characters, slashes included, which names of sets
 * have, and {@code ?} for one.
 */
public final class MapGlobs {
  private final List<String> globs;
  private final Pattern pattern;

  /** Names that one of these fits. */
  public MapGlobs(List<String> globs) {
    this.globs = List.copyOf(globs);
    this.pattern =
        Pattern.compile(
            globs.stream().map(MapGlobs::regex).collect(Collectors.joining("|")), Pattern.DOTALL);
  }

  private static String regex(String glob) {
    return glob.codePoints()
        .mapToObj(c -> c == '*' ? ".*" : c == '?' ? "." : Pattern.quote(Character.toString(c)))
        .collect(Collectors.joining());
  }

  /** Whether one fits. */
  public boolean match(String name) {
    return pattern.matcher(name).matches();
  }

  /**
   * What was meant to be there and is not: names in full, and all globs if none fits anything. A
   * glob of its own may wait for a farm that comes later.
   */
  public List<String> unfit(Set<String> names) {
    boolean none = names.stream().noneMatch(this::match);
    return globs.stream()
        .filter(glob -> none || !glob.contains("*") && !glob.contains("?"))
        .filter(glob -> !names.contains(glob))
        .toList();
  }

  /** As they were written. */
  @Override
  public String toString() {
    return String.join(", ", globs);
  }
}
