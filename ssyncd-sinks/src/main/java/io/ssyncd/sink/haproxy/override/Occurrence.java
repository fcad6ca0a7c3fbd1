package io.ssyncd.sink.haproxy.override;

import java.util.List;

/**
 * One value of a key, and its position in a map. The position refers to the file's keys, so that it
 * survives edits of the file. A server's setting has exactly one occurrence, whose anchor is empty,
 * or the address at which a disabled server was enabled.
 *
 * @param value empty for an ACL
 * @param anchor the key of the file's entry that this one precedes; empty for the end of the map,
 *     and for an entry that stands where the file has it
 * @param duplicate selects among the file's entries with that key, from 0
 * @param rank orders the entries that precede the same anchor, or is {@link #IN_FILE}
 */
record Occurrence(String value, String anchor, int duplicate, long rank) {
  /** The rank of an entry that stands where the file has it. */
  static final long IN_FILE = Long.MAX_VALUE;

  static List<String> valuesOf(List<Occurrence> occurrences) {
    return occurrences.stream().map(Occurrence::value).toList();
  }

  /** Returns whether the occurrences are the configured values at their configured positions. */
  static boolean areAsConfigured(List<Occurrence> occurrences, List<String> configured) {
    return valuesOf(occurrences).equals(configured)
        && occurrences.stream().allMatch(each -> each.rank == IN_FILE);
  }

  static void encode(List<Occurrence> occurrences, Encoder to) {
    to.putAll(
        occurrences,
        each ->
            to.putText(each.value).putText(each.anchor).putInt(each.duplicate).putLong(each.rank));
  }

  static List<Occurrence> decode(Decoder from) {
    return from.getAll(
        () -> new Occurrence(from.getText(), from.getText(), from.getInt(), from.getLong()));
  }
}
