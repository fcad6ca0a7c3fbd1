package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.io.Checksums;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * An immutable list of entries, with an index by key. It is one text, so that a large map needs
 * little memory. A carriage return ends each key, and a line feed each value. Not thread-safe.
 */
final class MapContents {
  static final int MAX_BYTES = 128 << 20;

  /** HAProxy splits a line that exceeds its buffer, whose default size is twice as large. */
  private static final int MAX_LINE_BYTES = 8192;

  final String text;

  /** The offset of each entry, followed by the length of the text. */
  private final int[] starts;

  /** For each hash, 1 + the index of the first entry. It is built on first use. */
  private int[] buckets = {};

  /** For each entry, 1 + the index of the next one in its bucket. */
  private int[] next = {};

  private @Nullable String digest;

  MapContents(String text) {
    this.text = text;
    IntStream.Builder offsets = IntStream.builder().add(0);
    for (int end = text.indexOf('\n'); end >= 0; end = text.indexOf('\n', end + 1)) {
      offsets.add(end + 1);
    }
    starts = offsets.build().toArray();
  }

  /** Omits entries with a line break, which only a rule or Lua can create. */
  static MapContents of(List<MapEntry> entries) {
    StringBuilder text = new StringBuilder();
    for (MapEntry entry : entries) {
      if (AdminSocket.isQuotable(entry.key())
          && (entry.value().isEmpty() || AdminSocket.isQuotable(entry.value()))) {
        text.append(entry.key()).append('\r').append(entry.value()).append('\n');
      }
    }
    return new MapContents(text.toString());
  }

  /** Parses a file as HAProxy does. Returns null if the result depends on its buffer size. */
  static @Nullable MapContents parseFile(String file, boolean acl) {
    StringBuilder text = new StringBuilder(file.length());
    for (int start = 0, end; start < file.length(); start = end + 1) {
      end = file.indexOf('\n', start);
      end = end < 0 ? file.length() : end;
      if (end - start > MAX_LINE_BYTES) {
        return null;
      }
      int textEnd = start;
      while (textEnd < end && file.charAt(textEnd) != '\r' && file.charAt(textEnd) != 0) {
        textEnd++;
      }
      int key = skip(file, start, textEnd, /* blanks= */ true);
      if (key < textEnd && file.charAt(start) != '#') {
        int keyEnd = acl ? textEnd : skip(file, key, textEnd, /* blanks= */ false);
        int value = skip(file, keyEnd, textEnd, /* blanks= */ true);
        while (textEnd > value && isBlank(file.charAt(textEnd - 1))) {
          textEnd--;
        }
        text.append(file, key, keyEnd).append('\r').append(file, value, textEnd).append('\n');
      }
    }
    return new MapContents(text.toString());
  }

  private static int skip(String text, int start, int end, boolean blanks) {
    int index = start;
    while (index < end && isBlank(text.charAt(index)) == blanks) {
      index++;
    }
    return index;
  }

  private static boolean isBlank(char character) {
    return character == ' ' || character == '\t';
  }

  int size() {
    return starts.length - 1;
  }

  private String keyAt(int index) {
    return text.substring(starts[index], text.indexOf('\r', starts[index]));
  }

  private String valueAt(int index) {
    return text.substring(text.indexOf('\r', starts[index]) + 1, starts[index + 1] - 1);
  }

  List<MapEntry> entries() {
    return IntStream.range(0, size()).mapToObj(i -> new MapEntry(keyAt(i), valueAt(i))).toList();
  }

  /** Returns the ascending indexes of a key's entries. */
  List<Integer> indexesOf(String key) {
    if (buckets.length == 0) {
      buckets = new int[size() + 1];
      next = new int[size()];
      for (int i = size() - 1; i >= 0; i--) {
        int bucket = Math.floorMod(keyAt(i).hashCode(), buckets.length);
        next[i] = buckets[bucket];
        buckets[bucket] = i + 1;
      }
    }
    List<Integer> found = new ArrayList<>(1);
    for (int i = buckets[Math.floorMod(key.hashCode(), buckets.length)] - 1;
        i >= 0;
        i = next[i] - 1) {
      if (text.startsWith(key, starts[i]) && text.startsWith("\r", starts[i] + key.length())) {
        found.add(i);
      }
    }
    return found;
  }

  List<String> valuesOf(String key) {
    return Lists.map(indexesOf(key), this::valueAt);
  }

  /** Returns a key's entries as an override would state them. */
  List<Occurrence> occurrencesOf(String key) {
    List<Occurrence> found = new ArrayList<>();
    valuesOf(key).forEach(value -> found.add(Occurrence.inFile(value, found.size())));
    return found;
  }

  String digest() {
    if (digest == null) {
      digest =
          HexFormat.of()
              .formatHex(Checksums.sha256().digest(text.getBytes(StandardCharsets.ISO_8859_1)));
    }
    return digest;
  }

  /** Returns a map in which some keys have other occurrences, given that this is its file. */
  List<MapEntry> merge(List<MapEntry> current, Map<String, List<Occurrence>> replaced) {
    List<Placed> inserted = new ArrayList<>();
    replaced.forEach((key, its) -> its.forEach(each -> inserted.add(place(key, each))));
    inserted.sort(
        Comparator.comparingInt(Placed::index)
            .thenComparingLong(Placed::anchorLine)
            .thenComparingLong(Placed::rank)
            .thenComparing(each -> each.entry().key()));
    List<MapEntry> merged = new ArrayList<>(current.size() + inserted.size());
    Map<String, Integer> duplicates = new HashMap<>();
    int done = 0;
    for (MapEntry entry : current) {
      if (replaced.containsKey(entry.key())) {
        continue;
      }
      if (done < inserted.size() && inserted.get(done).index() < size()) {
        List<Integer> indexes = indexesOf(entry.key());
        int seen = indexes.size() > 1 ? duplicates.merge(entry.key(), 1, Integer::sum) - 1 : 0;
        int limit = seen < indexes.size() ? indexes.get(seen) : size() - 1;
        while (done < inserted.size() && inserted.get(done).index() <= limit) {
          merged.add(inserted.get(done++).entry());
        }
      }
      merged.add(entry);
    }
    inserted.subList(done, inserted.size()).forEach(each -> merged.add(each.entry()));
    return merged;
  }

  /**
   * @param index the file's entry that this one replaces or precedes, or {@link #size} for the end
   * @param anchorLine orders the entries whose anchors an edit has removed, which come first
   */
  private record Placed(MapEntry entry, int index, long anchorLine, long rank) {}

  private Placed place(String key, Occurrence occurrence) {
    MapEntry entry = new MapEntry(key, occurrence.value());
    Occurrence.Anchor anchor = occurrence.anchor();
    long rank = occurrence.rank();
    if (rank == Occurrence.IN_FILE) {
      List<Integer> own = indexesOf(key);
      return anchor.duplicate() < own.size()
          ? new Placed(entry, own.get(anchor.duplicate()), Long.MAX_VALUE, rank)
          : new Placed(entry, size(), Long.MAX_VALUE, anchor.duplicate());
    }
    int index = occurrence.isAppended() ? size() : indexOf(anchor);
    if (index >= 0) {
      return new Placed(entry, index, Long.MAX_VALUE, rank);
    }
    int previous = indexOf(occurrence.previous());
    index = previous >= 0 ? previous + 1 : Math.min(occurrence.line(), size());
    return new Placed(entry, index, occurrence.line(), rank);
  }

  /** Returns -1 if an edit has removed the entry, or may have renumbered its duplicates. */
  private int indexOf(Occurrence.Anchor anchor) {
    List<Integer> own = indexesOf(anchor.key());
    return own.size() == anchor.count() && anchor.duplicate() < own.size()
        ? own.get(anchor.duplicate())
        : -1;
  }
}
