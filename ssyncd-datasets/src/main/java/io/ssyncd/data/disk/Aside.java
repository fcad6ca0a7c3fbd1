package io.ssyncd.data.disk;

import java.util.Collection;

/** The names of what a set has set aside: {@code www.lost-7}, then {@code www.lost-7-2}. */
record Aside(String set) {
  boolean matches(String name) {
    return name.matches(set + "\\.(lost|gone)-[0-9-]+");
  }

  /** For what may be on no other member. */
  String lost(long epoch, Collection<String> taken) {
    return free(set + ".lost-" + epoch, taken);
  }

  /** For a part that the live set has no more. */
  String gone(long epoch, Collection<String> taken) {
    return free(set + ".gone-" + epoch, taken);
  }

  boolean isGone(String name) {
    return matches(name) && name.startsWith(set + ".gone-");
  }

  private static String free(String first, Collection<String> taken) {
    String name = first;
    for (int i = 2; taken.contains(name); i++) {
      name = first + "-" + i;
    }
    return name;
  }
}
