package io.ssyncd.haproxy.override;

import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.util.List;

/**
 * One value of a key, and its position in a map. The position refers to the file's keys, so that it
 * survives edits of the file. A server's setting has exactly one occurrence, whose {@code previous}
 * key is the {@link OverrideRecord#target}. Release 1.2.0 put the address of a disabled server into
 * the anchor instead. Only releases before 2.0.0 insert entries in the middle of a map.
 *
 * @param value empty for an ACL
 * @param anchor the file's entry that this one precedes. Its key is empty for the end of the map,
 *     and for an entry that stands where the file has it.
 * @param previous the file's entry before the anchor, which takes over if an edit removes the
 *     anchor
 * @param line the anchor's index in the file, which is the last resort, or {@link #REPLACES}
 * @param rank orders the entries that precede the same anchor, or is {@link #IN_FILE}
 */
record Occurrence(String value, Anchor anchor, Anchor previous, int line, long rank) {
  /**
   * One entry of a file.
   *
   * @param duplicate selects among the file's entries with that key, from 0
   * @param count the number of those entries
   */
  record Anchor(String key, int duplicate, int count) {
    static final Anchor NONE = new Anchor("", 0, 0);

    void encode(FieldWriter to) {
      to.writeLatin1(key).writeI32(duplicate).writeI32(count);
    }

    static Anchor decode(FieldReader from) {
      Anchor anchor = new Anchor(from.readLatin1(), from.readI32(), from.readI32());
      return anchor.equals(NONE) ? NONE : anchor;
    }
  }

  /** The rank of an entry that stands where the file has it. */
  static final long IN_FILE = Long.MAX_VALUE;

  /** The line of an appended entry that replaces those which HAProxy's own socket has added. */
  private static final int REPLACES = -1;

  /** Avoids a stream in the usual case, because a reload holds clients while all keys are read. */
  static List<String> valuesOf(List<Occurrence> occurrences) {
    return occurrences.size() == 1
        ? List.of(occurrences.get(0).value)
        : occurrences.stream().map(Occurrence::value).toList();
  }

  /** Returns whether the occurrences are the configured values at their configured positions. */
  static boolean areAsConfigured(List<Occurrence> occurrences, List<String> configured) {
    return valuesOf(occurrences).equals(configured)
        && occurrences.stream().allMatch(each -> each.rank == IN_FILE);
  }

  static Occurrence ofSetting(String value, String target) {
    return new Occurrence(value, Anchor.NONE, new Anchor(target, 0, 0), 0, IN_FILE);
  }

  /**
   * @param duplicate selects among the file's entries with the key
   */
  static Occurrence inFile(String value, int duplicate) {
    return new Occurrence(value, new Anchor("", duplicate, 0), Anchor.NONE, 0, IN_FILE);
  }

  /** Returns an occurrence after the end of the file. It never counts as configured. */
  static Occurrence appended(String value, long rank) {
    return new Occurrence(value, Anchor.NONE, Anchor.NONE, 0, rank);
  }

  /** Like {@link #appended}, for the result of {@code set map} on a key that no file has. */
  static Occurrence replacing(String value, long rank) {
    return new Occurrence(value, Anchor.NONE, Anchor.NONE, REPLACES, rank);
  }

  boolean replaces() {
    return line == REPLACES;
  }

  boolean isAppended() {
    return rank != IN_FILE && anchor.key().isEmpty();
  }

  Occurrence withValue(String newValue) {
    return new Occurrence(newValue, anchor, previous, line, rank);
  }

  static void encode(List<Occurrence> occurrences, FieldWriter to) {
    to.writeAll(
        occurrences,
        each -> {
          each.anchor.encode(to.writeLatin1(each.value));
          each.previous.encode(to);
          to.writeI32(each.line).writeI64(each.rank);
        });
  }

  static List<Occurrence> decode(FieldReader from) {
    return from.readAll(
        () ->
            new Occurrence(
                from.readLatin1(),
                Anchor.decode(from),
                Anchor.decode(from),
                from.readI32(),
                from.readI64()));
  }
}
