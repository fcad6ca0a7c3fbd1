package io.ssyncd.ctl;

import io.ssyncd.cli.Foreign;
import io.ssyncd.cli.PlaceText;
import io.ssyncd.cli.response.RecordView;
import java.util.List;

/** Records in words. A key that is a secret is told by its name alone. */
final class RecordText {
  private RecordText() {}

  /** Where it is, and whose: {@code http shop, port 443, service web, key client}. */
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

  /** What it says: the backend, when a client was seen, or what the daemon has of it in words. */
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
