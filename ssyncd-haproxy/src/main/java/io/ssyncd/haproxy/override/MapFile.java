package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.override.Occurrence.Anchor;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The entries that HAProxy loaded from one file. Converts between a map's list of entries and its
 * differences from the file, without losing the order or duplicate keys. Has no I/O.
 */
final class MapFile {
  /** The distance between the ranks of appended entries, which leaves room for insertions. */
  private static final long RANK_STEP = 1 << 20;

  /** Separates the ranks of two removed anchors. It leaves room for 262,144 entries at each. */
  private static final long RANKS_PER_LINE = 1L << 38;

  /** HAProxy splits a line that exceeds its buffer, whose default size is twice as large. */
  private static final int MAX_LINE_BYTES = 8192;

  private final List<MapEntry> entries = new ArrayList<>();

  /** Built on first use, because most maps never change. */
  private @Nullable Map<String, List<MapEntry>> byKey;

  /** Identifies the text that was parsed, or is empty. */
  private String source = "";

  MapFile(List<MapEntry> loaded) {
    loaded.forEach(
        each ->
            entries.add(
                new MapEntry(each.key(), each.value(), entries.size(), Occurrence.IN_FILE)));
  }

  /** Parses a file as HAProxy does. Returns null if the result depends on its buffer size. */
  static @Nullable MapFile parse(String contents, boolean acl) {
    List<MapEntry> loaded = new ArrayList<>();
    if (!scan(contents, acl, (key, value) -> loaded.add(MapEntry.unplaced(key, value)))) {
      return null;
    }
    MapFile file = new MapFile(loaded);
    file.source = fingerprint(contents, acl);
    return file;
  }

  /** Passes on each key and value. Returns false at a line that HAProxy may split. */
  static boolean scan(String contents, boolean acl, BiConsumer<String, String> to) {
    for (int start = 0, end; start < contents.length(); start = end + 1) {
      end = find(contents, start, contents.length(), "\n", true);
      if (end - start > MAX_LINE_BYTES) {
        return false;
      }
      int textEnd = find(contents, start, end, "\r\0", true);
      int key = find(contents, start, textEnd, " \t", false);
      if (key < textEnd && contents.charAt(start) != '#') {
        int keyEnd = acl ? textEnd : find(contents, key, textEnd, " \t", true);
        int value = find(contents, keyEnd, textEnd, " \t", false);
        while (textEnd > value && " \t".indexOf(contents.charAt(textEnd - 1)) >= 0) {
          textEnd--;
        }
        to.accept(contents.substring(key, keyEnd), contents.substring(value, textEnd));
      }
    }
    return true;
  }

  boolean isParsedFrom(String contents, boolean acl) {
    return source.equals(fingerprint(contents, acl));
  }

  private static String fingerprint(String contents, boolean acl) {
    CRC32C checksum = new CRC32C();
    checksum.update(contents.getBytes(StandardCharsets.ISO_8859_1));
    return acl + " " + contents.length() + " " + checksum.getValue() + " " + contents.hashCode();
  }

  /** Returns the first index whose character is, or is not, one of the given ones, or the end. */
  private static int find(String text, int start, int end, String characters, boolean isOneOf) {
    int index = start;
    while (index < end && characters.indexOf(text.charAt(index)) >= 0 != isOneOf) {
      index++;
    }
    return index;
  }

  List<MapEntry> entries() {
    return entries;
  }

  /**
   * Returns a file in which some keys have other values. They take the place of the key's first
   * entry, or come last.
   */
  MapFile withValues(Map<String, List<String>> values) {
    Set<String> unplaced = new LinkedHashSet<>(values.keySet());
    List<MapEntry> result = new ArrayList<>();
    Consumer<String> add =
        key ->
            Objects.requireNonNull(values.get(key))
                .forEach(value -> result.add(MapEntry.unplaced(key, value)));
    for (MapEntry entry : entries) {
      if (!values.containsKey(entry.key())) {
        result.add(entry);
      } else if (unplaced.remove(entry.key())) {
        add.accept(entry.key());
      }
    }
    unplaced.forEach(add);
    return new MapFile(result);
  }

  private List<MapEntry> entriesOf(String key) {
    if (byKey == null) {
      byKey =
          entries.stream()
              .collect(
                  Collectors.groupingBy(
                      MapEntry::key, Collectors.toCollection(() -> new ArrayList<>(1))));
    }
    return byKey.getOrDefault(key, List.of());
  }

  /** Avoids a stream in the usual cases, like {@link Occurrence#valuesOf}. */
  List<String> valuesOf(String key) {
    List<MapEntry> own = entriesOf(key);
    return switch (own.size()) {
      case 0 -> List.of();
      case 1 -> List.of(own.get(0).value());
      default -> own.stream().map(MapEntry::value).toList();
    };
  }

  /**
   * Returns a list in which some keys are replaced.
   *
   * @param overrides the new occurrences of each key, or empty for the file's entries
   */
  List<MapEntry> merge(List<MapEntry> list, Map<String, Optional<List<Occurrence>>> overrides) {
    List<MapEntry> merged = new ArrayList<>(list.size() + overrides.size());
    for (MapEntry entry : list) {
      if (!overrides.containsKey(entry.key())) {
        merged.add(entry);
      }
    }
    overrides.forEach(
        (key, override) ->
            override.ifPresentOrElse(
                occurrences -> occurrences.forEach(each -> merged.add(toEntry(key, each))),
                () -> merged.addAll(entriesOf(key))));
    merged.sort(MapEntry.ORDER);
    return merged;
  }

  private MapEntry toEntry(String key, Occurrence occurrence) {
    Anchor anchor = occurrence.anchor();
    long rank = occurrence.rank();
    if (rank == Occurrence.IN_FILE && anchor.duplicate() < entriesOf(key).size()) {
      return entriesOf(key).get(anchor.duplicate()).withValue(occurrence.value());
    }
    if (anchor.key().isEmpty()) {
      return new MapEntry(
          key, occurrence.value(), entries.size(), rank == Occurrence.IN_FILE ? 0 : rank);
    }
    int line = findLine(anchor);
    if (line < 0) {
      int previous = findLine(occurrence.previous());
      line = previous >= 0 ? previous + 1 : Math.min(occurrence.line(), entries.size());
      // The entries of removed anchors keep their order, and precede those of the next anchor.
      rank -= (MapStates.MAX_ENTRIES - occurrence.line()) * RANKS_PER_LINE;
    }
    return new MapEntry(key, occurrence.value(), line, rank);
  }

  /** Returns -1 if an edit has removed the entry, or may have renumbered its duplicates. */
  private int findLine(Anchor anchor) {
    List<MapEntry> own = entriesOf(anchor.key());
    return own.size() == anchor.count() && anchor.duplicate() < own.size()
        ? own.get(anchor.duplicate()).line()
        : -1;
  }

  /** Returns the occurrences of each of the keys, in the list's order. Absent keys come last. */
  Map<String, List<Occurrence>> occurrences(List<MapEntry> list, Set<String> keys) {
    Map<String, List<Occurrence>> found = new LinkedHashMap<>();
    for (MapEntry entry : keys.isEmpty() ? List.<MapEntry>of() : list) {
      if (keys.contains(entry.key())) {
        found.computeIfAbsent(entry.key(), key -> new ArrayList<>(1)).add(toOccurrence(entry));
      }
    }
    keys.forEach(key -> found.putIfAbsent(key, List.of()));
    return found;
  }

  private Occurrence toOccurrence(MapEntry entry) {
    int line = entry.line();
    if (line == entries.size()) {
      return new Occurrence(entry.value(), Anchor.NONE, Anchor.NONE, 0, entry.rank());
    }
    Anchor anchor = anchorAt(line);
    return entry.rank() == Occurrence.IN_FILE
        ? new Occurrence(
            entry.value(), new Anchor("", anchor.duplicate(), 0), Anchor.NONE, 0, entry.rank())
        : new Occurrence(
            entry.value(),
            anchor,
            line == 0 ? Anchor.NONE : anchorAt(line - 1),
            line,
            entry.rank());
  }

  private Anchor anchorAt(int line) {
    MapEntry entry = entries.get(line);
    List<MapEntry> own = entriesOf(entry.key());
    return new Anchor(
        entry.key(), Collections.binarySearch(own, entry, MapEntry.ORDER), own.size());
  }

  /** Returns the keys whose values or positions differ between two lists. */
  static Set<String> changedKeys(List<MapEntry> before, List<MapEntry> after) {
    CommonEnds same =
        CommonEnds.of(before.size(), after.size(), (i, j) -> before.get(i).equals(after.get(j)));
    Map<MapEntry, Integer> balance = new HashMap<>();
    same.middleOf(before).forEach(each -> balance.merge(each, 1, Integer::sum));
    same.middleOf(after).forEach(each -> balance.merge(each, -1, Integer::sum));
    return balance.entrySet().stream()
        .filter(each -> each.getValue() != 0)
        .map(each -> each.getKey().key())
        .collect(Collectors.toSet());
  }

  /**
   * Gives a map's new contents positions. As many entries as possible keep theirs, so that a {@code
   * commit map} that inserts one line changes one key.
   */
  List<MapEntry> place(List<MapEntry> before, List<MapEntry> contents) {
    if (CommonEnds.ofText(entries, contents).coversAll(entries, contents)) {
      return entries;
    }
    CommonEnds same = CommonEnds.ofText(before, contents);
    List<MapEntry> after = new ArrayList<>(before.subList(0, same.head()));
    after.addAll(keepPositions(same.middleOf(before), same.middleOf(contents)));
    after.addAll(before.subList(before.size() - same.tail(), before.size()));
    for (int start = 0; start < after.size(); start++) {
      if (!after.get(start).isPlaced()) {
        start = returnToFile(after, start);
      }
    }
    for (int start = 0; start < after.size(); start++) {
      if (!after.get(start).isPlaced()) {
        rank(after, start);
      }
    }
    return after;
  }

  /**
   * Pairs the entries by key, and keeps the longest sequence of pairs that is in the same order.
   */
  private static List<MapEntry> keepPositions(List<MapEntry> before, List<MapEntry> contents) {
    int[] partners = new int[contents.size()];
    Arrays.fill(partners, -1);
    BitSet paired = new BitSet();
    for (Function<MapEntry, String> identity :
        List.<Function<MapEntry, String>>of(
            each -> each.key() + "\0" + each.value(), MapEntry::key)) {
      Map<String, Deque<Integer>> unpaired = new HashMap<>();
      for (int i = paired.nextClearBit(0); i < before.size(); i = paired.nextClearBit(i + 1)) {
        unpaired.computeIfAbsent(identity.apply(before.get(i)), key -> new ArrayDeque<>(1)).add(i);
      }
      for (int i = 0; i < partners.length; i++) {
        Deque<Integer> candidates =
            partners[i] < 0 ? unpaired.get(identity.apply(contents.get(i))) : null;
        if (candidates != null && !candidates.isEmpty()) {
          partners[i] = candidates.remove();
          paired.set(partners[i]);
        }
      }
    }
    BitSet kept = longestIncreasingSubsequence(partners);
    return IntStream.range(0, partners.length)
        .mapToObj(
            i ->
                kept.get(i)
                    ? before.get(partners[i]).withValue(contents.get(i).value())
                    : MapEntry.unplaced(contents.get(i).key(), contents.get(i).value()))
        .toList();
  }

  /** Returns the indexes of such a subsequence of distinct values, ignoring negative ones. */
  private static BitSet longestIncreasingSubsequence(int[] values) {
    int[] lowestEnds = new int[values.length];
    int[] endIndexes = new int[values.length];
    int[] predecessors = new int[values.length];
    int longest = 0;
    for (int i = 0; i < values.length; i++) {
      if (values[i] >= 0) {
        int extended = -Arrays.binarySearch(lowestEnds, 0, longest, values[i]) - 1;
        lowestEnds[extended] = values[i];
        endIndexes[extended] = i;
        predecessors[i] = extended == 0 ? -1 : endIndexes[extended - 1];
        longest = Math.max(longest, extended + 1);
      }
    }
    BitSet indexes = new BitSet();
    for (int i = longest == 0 ? -1 : endIndexes[longest - 1]; i >= 0; i = predecessors[i]) {
      indexes.set(i);
    }
    return indexes;
  }

  /** Gives a run of unplaced entries the file's positions where they fit. Returns the run's end. */
  private int returnToFile(List<MapEntry> list, int start) {
    int end = endOfRun(list, start);
    MapEntry left = start == 0 ? null : list.get(start - 1);
    for (int i = start; i < end; i++) {
      List<MapEntry> own = entriesOf(list.get(i).key());
      int next = left == null ? -1 : Collections.binarySearch(own, left, MapEntry.ORDER);
      next = next < 0 ? -next - 1 : next + 1;
      if (next < own.size()
          && (end == list.size() || own.get(next).line() < list.get(end).line())) {
        left = own.get(next).withValue(list.get(i).value());
        list.set(i, left);
      }
    }
    return end;
  }

  /**
   * Places a run of unplaced entries before its right neighbour. The ranks depend only on the list,
   * so balancers that receive the same commands propose the same positions.
   */
  private void rank(List<MapEntry> list, int start) {
    MapEntry left = start == 0 ? null : list.get(start - 1);
    // A neighbour that leaves no room joins the run.
    for (int end = endOfRun(list, start); ; end = endOfRun(list, end + 1)) {
      int line = end == list.size() ? entries.size() : list.get(end).line();
      long high = end == list.size() ? Occurrence.IN_FILE : list.get(end).rank();
      long slots = end - start + 1L;
      long low = high == Occurrence.IN_FILE ? 0 : high - slots * RANK_STEP;
      if (left != null && left.line() == line && left.rank() != Occurrence.IN_FILE) {
        low = left.rank();
      }
      long step = high == Occurrence.IN_FILE ? RANK_STEP : (high - low) / slots;
      if (step > 0) {
        for (int i = start; i < end; i++) {
          list.set(
              i,
              new MapEntry(
                  list.get(i).key(), list.get(i).value(), line, low + (i - start + 1) * step));
        }
        return;
      }
    }
  }

  private static int endOfRun(List<MapEntry> list, int start) {
    int end = start;
    while (end < list.size() && !list.get(end).isPlaced()) {
      end++;
    }
    return end;
  }
}
