package io.ssyncd.ctl;

import io.ssyncd.cli.Foreign;
import io.ssyncd.cli.PlaceText;
import io.ssyncd.cli.response.RecordView;
import java.util.List;

/** Formats replicated records as text. A secret session key is replaced by an opaque name. */
final class RecordText {
  private RecordText() {}

  /**
   * Returns the location and key of a record, such as {@code http shop, port 443, service web, key
   * client}.
   */
  static String place(RecordView record) {
    String scope = Rates.name(record);
    if (record.hasListener()) {
      return scope + ", " + PlaceText.of(record) + ", " + key(record);
    }
    return scope + ", " + (record.hasKey() ? key(record) : record.address());
  }

  static String key(RecordView record) {
    return record.hasVisibleKey()
        ? "key " + Foreign.letters(record.key())
        : "session " + record.name() + " (secret key hidden)";
  }

  /**
   * Returns a record's value: the backend of a session, the packet times of an xt_recent entry, or
   * the daemon's text for other kinds.
   */
  static String value(RecordView record) {
    if (record.hasBackend()) {
      return "backend "
          + PlaceText.backendOfService(record)
          + ", last used "
          + Ages.second(record.lastAccessMs());
    }
    if (record.hasStampsMs()) {
      List<Long> stamps = record.stampsMs();
      return stamps.size()
          + (stamps.size() == 1 ? " packet" : " packets")
          + ", from "
          + Ages.second(stamps.isEmpty() ? 0 : stamps.get(0))
          + " to "
          + Ages.second(record.lastSeenMs());
    }
    return Foreign.letters(record.text());
  }
}
