package io.ssyncd.haproxy.override;

import org.jspecify.annotations.Nullable;

/**
 * Decides whether an override applies to one HAProxy process. <b>A command applies to whatever a
 * balancer had loaded when it was sent, and to the files of its origin. It ends on a balancer that
 * loads anything else.</b>
 */
final class Verdict {
  private Verdict() {}

  /**
   * @param loadedBefore whether this balancer had loaded the same subject before the command, or
   *     has applied the command to it before
   * @param earlier what this balancer has made of the key before, in this process or the last one
   */
  static boolean applies(
      OverrideRecord record,
      Loaded loaded,
      boolean loadedBefore,
      @Nullable Applied earlier,
      String self) {
    if (hasEnded(record, earlier, self)) {
      return false;
    }
    boolean sameAsOrigin =
        record.replaces(loaded.baseHash())
            && (record.target().isEmpty()
                || loaded.target().equals(Loaded.ANY_TARGET)
                || loaded.target().equals(record.target()));
    return loadedBefore || sameAsOrigin;
  }

  /** The record lists a balancer that merely lacks the subject too, but that one remembers it. */
  static boolean hasEnded(OverrideRecord record, @Nullable Applied earlier, String self) {
    return earlier != null && earlier.changeId() == record.changeId()
        ? earlier.status() == Applied.Status.ENDED || earlier.status() == Applied.Status.IN_FILE
        : record.supersededOn().contains(self);
  }
}
