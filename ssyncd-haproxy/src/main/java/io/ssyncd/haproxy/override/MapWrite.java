package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.log.collect.Lists;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Turns a map's current entries into the wanted ones. HAProxy can only append, so the longest
 * possible start of the wanted list stays in place, and the rest is appended. Additions precede
 * deletions, so a key that remains is never missing.
 */
final class MapWrite {
  /** Each change or deletion can scan the map. This many steps take HAProxy about 100 ms. */
  static final long MAX_SCANNED_ENTRIES = 5_000_000;

  private static final Pattern NEW_VERSION = Pattern.compile("New version created: (\\d+)");

  private final AdminSocket socket;
  private final MapCommands commands;

  MapWrite(AdminSocket socket, MapCommands commands) {
    this.socket = socket;
    this.commands = commands;
  }

  /**
   * Returns the keys that HAProxy has refused, or null without any change if the edit would have to
   * move an entry that is not {@link #areReal real}.
   *
   * @param known selects the entries that a file or an override has
   */
  @Nullable Set<String> edit(MapDump dump, List<MapEntry> wanted, Predicate<MapEntry> known)
      throws IOException, InterruptedException {
    List<MapEntry> current = dump.entries();
    // A null target stands for a deletion.
    Map<Integer, @Nullable MapEntry> targets = new TreeMap<>(Comparator.reverseOrder());
    int kept = 0;
    for (int i = 0; i < current.size(); i++) {
      MapEntry next = kept < wanted.size() ? wanted.get(kept) : null;
      if (current.get(i).equals(next)) {
        kept++;
      } else if (next != null
          && next.key().equals(current.get(i).key())
          && !next.value().isEmpty()) {
        targets.put(i, wanted.get(kept++));
      } else {
        targets.put(i, null);
      }
    }
    if ((long) targets.size() * current.size() > MAX_SCANNED_ENTRIES
        && areReal(wanted, known)
        && replace(wanted, dump)) {
      return Set.of();
    }
    if (!areReal(wanted.subList(kept, wanted.size()), known)) {
      return null;
    }
    Set<String> refused = add(wanted.subList(kept, wanted.size()));
    List<String> keys = new ArrayList<>();
    List<String> edits = new ArrayList<>();
    // In reverse order, the first match of a pattern is always either the old or the new one.
    targets.forEach(
        (index, target) -> {
          String key = current.get(index).key();
          String reference = "#" + dump.references().get(index);
          if (!refused.contains(key)) {
            keys.add(key);
            edits.add(
                target == null
                    ? commands.delete(reference)
                    : commands.set(reference, target.value()));
          }
        });
    collectRefused(keys, edits, refused);
    return refused;
  }

  /**
   * HAProxy prints line breaks, so a value that a rule has taken from a client can look like
   * further entries in a dump. Adding those again would create them.
   */
  private boolean areReal(List<MapEntry> entries, Predicate<MapEntry> known)
      throws IOException, InterruptedException {
    List<MapEntry> unknown = entries.stream().filter(known.negate()).toList();
    if (!unknown.stream().allMatch(commands::canAdd)) {
      return false;
    }
    Iterator<String> responses = socket.runAll(Lists.map(unknown, commands::lookUp)).iterator();
    return unknown.stream().allMatch(entry -> commands.isFound(entry, responses.next()));
  }

  private Set<String> add(List<MapEntry> entries) throws IOException, InterruptedException {
    Set<String> refused = new HashSet<>();
    List<String> keys = new ArrayList<>();
    List<String> additions = new ArrayList<>();
    Function<MapEntry, String> adder = commands.adder("");
    for (MapEntry entry : entries) {
      if (commands.canAdd(entry)) {
        keys.add(entry.key());
        additions.add(adder.apply(entry));
      } else {
        refused.add(entry.key());
      }
    }
    collectRefused(keys, additions, refused);
    return refused;
  }

  private void collectRefused(List<String> keys, List<String> requests, Set<String> refused)
      throws IOException, InterruptedException {
    Iterator<String> responses = socket.runAll(requests).iterator();
    for (String key : keys) {
      if (!responses.next().isEmpty()) {
        refused.add(key);
      }
    }
  }

  /**
   * Loads and commits a new version, which is atomic. Returns false if the map is unchanged.
   *
   * @param expected if not null, the commit must not discard changes that followed this dump
   */
  boolean replace(List<MapEntry> entries, @Nullable MapDump expected)
      throws IOException, InterruptedException {
    if (entries.isEmpty() && expected == null) {
      // A commit would invalidate the versions that clients have prepared.
      return socket.call(commands.plain("clear")).isBlank();
    }
    if (!entries.stream().allMatch(commands::canAdd)) {
      return false;
    }
    Matcher created = NEW_VERSION.matcher(socket.call(commands.plain("prepare")));
    if (!created.find()) {
      return false;
    }
    String version = "@" + created.group(1);
    if (socket.runAll(commands.addAll(version, entries)).stream().allMatch(String::isEmpty)
        && (expected == null || expected.isCurrent(socket, commands))
        && socket.call(commands.versioned("commit", version)).isBlank()) {
      return true;
    }
    var unused = socket.call(commands.versioned("clear", version));
    return false;
  }
}
