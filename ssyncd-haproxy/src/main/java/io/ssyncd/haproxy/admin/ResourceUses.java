package io.ssyncd.haproxy.admin;

import io.ssyncd.haproxy.admin.ProxySection.Resource;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds the stick tables and the map and ACL files that the words of a rule refer to. */
final class ResourceUses {
  /** A fetch or converter that reads a table. Those of tracked counters start with "sc". */
  private static final Pattern TABLE_LOOKUP =
      Pattern.compile(
          "(?<![\\w.-])(in_table|sc\\d?_\\w+|(?:src|table)_"
              + "(?:avl|k?bytes|clr|cnt|conn|expire|get|glitch|gp[ct]|http|idle|inc|server|sess|updt)"
              + "\\w*)(?:\\(([^)]*))?");

  private static final Pattern MAP_LOOKUP = Pattern.compile("(?<![\\w.-])map\\w*\\(([^,)]+)");

  private ResourceUses() {}

  static Set<Resource> find(List<String> words) {
    Set<Resource> uses = new LinkedHashSet<>();
    for (int i = 0; i < words.size(); i++) {
      if (words.get(i).equals("-f")) {
        uses.add(file(ProxySection.word(words, i + 1)));
      }
      MAP_LOOKUP.matcher(words.get(i)).results().forEach(map -> uses.add(file(map.group(1))));
      for (Matcher lookup = TABLE_LOOKUP.matcher(words.get(i)); lookup.find(); ) {
        // The table follows the numbers of a counter or an array element.
        String table =
            Objects.requireNonNullElse(lookup.group(2), "").replaceFirst("^(\\d+(,|$)){0,2}", "");
        // Without a table, a tracked counter reads the one of its track-sc rule.
        if (!table.isEmpty() || !lookup.group(1).startsWith("sc")) {
          uses.add(table(table.replaceFirst(",.*", "")));
        }
      }
    }
    return uses;
  }

  static Resource table(String name) {
    return new Resource(Resource.Type.TABLE, name.replaceFirst("^[^/]+/", "/"));
  }

  private static Resource file(String name) {
    return new Resource(Resource.Type.FILE, name.replaceFirst("^(opt|file)@", ""));
  }
}
