package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Turns a map's current entries into the wanted ones. HAProxy can only append, so the longest
 * possible start of the wanted list stays in place, and the rest is appended. Additions precede
 * deletions, so a key that remains is never missing.
 *
 * <p>One index denotes the same entry in {@link #dump}, {@link #current} and {@link #targets},
 * which have the same size. Before the write, the non-null targets followed by {@link #appended}
 * equal {@link #wanted}. An instance serves one write.
 *
 * <p>Committing a new version can lose a change that an operator makes in the last milliseconds
 * before it.
 */
final class MapWrite {
  /** Each change or deletion can scan the map. This many steps take HAProxy about 100 ms. */
  private static final long MAX_SCANNED_ENTRIES = 5_000_000;

  /** Listing a larger map again would leave as long a gap before the write as it closes. */
  private static final int MAX_RECHECKED_ENTRIES = 20_000;

  private static final Pattern NEW_VERSION = Pattern.compile("New version created: (\\d+)");

  private final MapCommands commands;
  private final MapDump dump;
  private final List<MapEntry> current;
  private final List<MapEntry> wanted;
  private final Predicate<MapEntry> canAdd;

  /**
   * For each current entry, the wanted entry that it becomes, or null if it is deleted. A failed
   * edit restores the current entry here, so that the result describes what HAProxy has.
   */
  private final List<@Nullable MapEntry> targets = new ArrayList<>();

  /** The end of {@link #wanted}. An entry that moves is appended, and deleted at its old place. */
  private final List<MapEntry> appended;

  /** The ascending indexes of the current entries that need a {@code set} or a {@code del}. */
  private final List<Integer> modified = new ArrayList<>();

  private boolean failed;

  /**
   * @param current the entries of the dump
   */
  MapWrite(
      MapCommands commands,
      MapDump dump,
      List<MapEntry> current,
      List<MapEntry> wanted,
      Predicate<MapEntry> canAdd) {
    this.commands = commands;
    this.dump = dump;
    this.current = current;
    this.wanted = wanted;
    this.canAdd = canAdd;
    int kept = 0;
    for (MapEntry entry : current) {
      MapEntry next = kept < wanted.size() ? wanted.get(kept) : null;
      boolean unchanged = next != null && next.hasSameText(entry);
      boolean stays =
          unchanged || (next != null && next.key().equals(entry.key()) && !next.value().isEmpty());
      if (!unchanged) {
        modified.add(targets.size());
      }
      targets.add(stays ? next : null);
      kept += stays ? 1 : 0;
    }
    appended = wanted.subList(kept, wanted.size());
  }

  /** Returns the keys that the write adds, changes, moves or deletes. */
  Set<String> affectedKeys() {
    return Stream.concat(appended.stream(), modified.stream().map(current::get))
        .map(MapEntry::key)
        .collect(Collectors.toSet());
  }

  /** Returns whether HAProxy has refused an entry, or an entry could not be sent. */
  boolean hasFailed() {
    return failed;
  }

  boolean isCheaperAsNewVersion() {
    return (long) modified.size() * current.size() > MAX_SCANNED_ENTRIES
        && wanted.stream().allMatch(canAdd);
  }

  /**
   * Changes single entries, and returns the map's resulting entries.
   *
   * @param mayGiveUp whether to return null instead if the map no longer matches the dump
   */
  @Nullable List<MapEntry> editInPlace(AdminSocket socket, boolean mayGiveUp)
      throws IOException, InterruptedException {
    if (mayGiveUp
        && !modified.isEmpty()
        && current.size() <= MAX_RECHECKED_ENTRIES
        && !dump.isCurrent(socket, commands)) {
      return null;
    }
    Set<String> notAdded = new HashSet<>();
    List<MapEntry> added = add(socket, "", appended, notAdded);
    Map<String, Integer> counts = new HashMap<>();
    modified.forEach(index -> counts.put(current.get(index).key(), 0));
    Stream.concat(current.stream(), added.stream())
        .forEach(each -> counts.computeIfPresent(each.key(), (key, count) -> count + 1));
    // Edit i concerns the current entry indexes[i], and receives response i.
    List<Integer> indexes = new ArrayList<>();
    List<String> edits = new ArrayList<>();
    // In reverse order, the first match of a pattern is always either the old or the new one.
    for (int i = modified.size() - 1; i >= 0; i--) {
      int index = modified.get(i);
      MapEntry entry = current.get(index);
      MapEntry target = targets.get(index);
      // A key is safer than a reference, which HAProxy reuses, but releases treat duplicates
      // differently.
      String selector =
          counts.getOrDefault(entry.key(), 0) == 1
                  && canAdd.test(entry)
                  && !MapCommands.looksLikeReference(entry.key())
              ? entry.key()
              : dump.reference(index);
      if (target == null ? notAdded.contains(entry.key()) : !canAdd.test(target)) {
        failed = true;
        targets.set(index, entry);
      } else {
        indexes.add(index);
        edits.add(
            target == null ? commands.delete(selector) : commands.set(selector, target.value()));
      }
    }
    List<String> responses = socket.runAll(edits);
    for (int i = 0; i < indexes.size(); i++) {
      int index = indexes.get(i);
      if (!responses.get(i).isEmpty()) {
        failed = true;
        targets.set(index, current.get(index));
      }
    }
    return Stream.concat(targets.stream().flatMap(Stream::ofNullable), added.stream()).toList();
  }

  /**
   * Loads and commits a new version. A commit discards what others have changed meanwhile, so this
   * gives up and returns null if the map no longer matches the dump.
   */
  @Nullable List<MapEntry> commitNewVersion(AdminSocket socket)
      throws IOException, InterruptedException {
    Matcher created = NEW_VERSION.matcher(socket.run(commands.plain("prepare")));
    if (!created.find()) {
      throw new IOException("HAProxy refused to prepare a new version of " + commands.name());
    }
    String version = "@" + created.group(1);
    List<MapEntry> added = add(socket, version, wanted, new HashSet<>());
    if (dump.isCurrent(socket, commands)
        && socket.run(commands.versioned("commit", version)).isBlank()) {
      return added;
    }
    socket.run(commands.versioned("clear", version));
    return null;
  }

  private List<MapEntry> add(
      AdminSocket socket, String version, List<MapEntry> entries, Set<String> notAdded)
      throws IOException, InterruptedException {
    Iterator<String> responses =
        socket
            .runAll(entries.stream().filter(canAdd).map(commands.adder(version)).toList())
            .iterator();
    List<MapEntry> added = new ArrayList<>();
    for (MapEntry entry : entries) {
      if (canAdd.test(entry) && responses.next().isEmpty()) {
        added.add(entry);
      } else {
        failed = true;
        notAdded.add(entry.key());
      }
    }
    return added;
  }
}
