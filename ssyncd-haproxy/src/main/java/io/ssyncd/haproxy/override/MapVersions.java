package io.ssyncd.haproxy.override;

import io.ssyncd.session.Scope;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Stores the result of {@code commit map} or {@code clear map}. The entries are split into parts,
 * and a head that follows them in the log makes them the map's version. No real key has a line
 * feed, so their keys start with one.
 *
 * <p>The head's value is the {@link MapContents#digest}, its {@code line} is the number of parts,
 * and its anchor's {@code count} that of the entries.
 */
final class MapVersions {
  static final String HEAD = "\n";

  private static final int PART_BYTES = 11_000;

  private MapVersions() {}

  static boolean isHeadOrPart(String key) {
    return key.startsWith(HEAD);
  }

  static boolean isPart(String key) {
    return isHeadOrPart(key) && !key.equals(HEAD);
  }

  static int size(OverrideRecord head) {
    return head.occurrences().get(0).anchor().count();
  }

  private static String keyOfPart(long changeId, int index) {
    return HEAD + Long.toHexString(changeId) + "-" + index;
  }

  /** Adds the parts to a change, and then the head, which it returns. */
  static OverrideRecord addTo(Change change, Pass pass, MapContents contents, Loaded file) {
    Loaded nothing = Loaded.of(List.of(), "", "");
    String text = contents.text;
    int parts = 0;
    for (int start = 0; start < text.length(); start += PART_BYTES) {
      String part = text.substring(start, Math.min(text.length(), start + PART_BYTES));
      change.records.add(
          pass.newRecord(
              change,
              keyOfPart(change.id, parts++),
              List.of(Occurrence.appended(part, 0)),
              nothing,
              null));
    }
    Occurrence summary =
        new Occurrence(
            contents.digest(),
            new Occurrence.Anchor("", 0, contents.size()),
            Occurrence.Anchor.NONE,
            parts,
            Occurrence.IN_FILE);
    OverrideRecord head = pass.newRecord(change, HEAD, List.of(summary), file, null);
    change.records.add(head);
    return head;
  }

  /** Returns null if a part is missing, as after a purge. */
  static @Nullable MapContents read(Pass pass, OverrideRecord head) {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < head.occurrences().get(0).line(); i++) {
      OverrideRecord part = pass.record(head.scope(), keyOfPart(head.changeId(), i));
      if (part == null) {
        return null;
      }
      text.append(part.values().get(0));
    }
    return new MapContents(text.toString());
  }

  /** Discards the parts of a version whose head is gone. */
  static void discardParts(Pass pass, Scope scope, long changeId) {
    OverrideRecord part;
    for (int i = 0; (part = pass.record(scope, keyOfPart(changeId, i))) != null; i++) {
      pass.discard(part);
    }
  }
}
