package io.ssyncd.ctl.view;

import io.ssyncd.cli.SessionLocationText;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.RecordView;
import io.ssyncd.ctl.terminal.TimeText;
import java.util.List;

/**
 * Formats replicated records as text. A secret session key is shown as the alias that the daemon
 * sent in its place.
 */
public final class RecordText {
  private RecordText() {}

  /**
   * Returns the location and key of a record, such as {@code http shop, port 443, service web, key
   * client}.
   */
  public static String describeLocationAndKey(RecordView record) {
    String scope = record.label();
    if (record.hasListener()) {
      return scope
          + ", "
          + SessionLocationText.describeListenerAndService(record)
          + ", "
          + describeKey(record);
    }
    return scope + ", " + (record.hasKey() ? describeKey(record) : record.backendOrClientAddress());
  }

  static String describeKey(RecordView record) {
    return record.hasVisibleKey()
        ? "key " + TerminalEscaper.decodeByteStringAsUtf8(record.key())
        : (record.hasListener() ? "session " : "record ")
            + record.keyAlias()
            + " (secret key hidden)";
  }

  /**
   * Returns a record's value: the backend of a session, the packet times of an xt_recent entry, or
   * the daemon's text for other kinds.
   */
  public static String describeValue(RecordView record) {
    if (record.hasBackend()) {
      return "backend "
          + SessionLocationText.backendLabelWithAvailability(record)
          + ", last used "
          + TimeText.formatTimestamp(record.lastAccessMs());
    }
    if (record.hasPacketTimestamps()) {
      List<Long> stamps = record.packetTimestampsMs();
      return stamps.size()
          + (stamps.size() == 1 ? " packet" : " packets")
          + ", from "
          + TimeText.formatTimestamp(stamps.isEmpty() ? 0 : stamps.get(0))
          + " to "
          + TimeText.formatTimestamp(record.lastSeenMs());
    }
    return TerminalEscaper.decodeByteStringAsUtf8(record.formattedValue());
  }
}
