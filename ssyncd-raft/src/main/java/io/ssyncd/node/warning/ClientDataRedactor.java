package io.ssyncd.node.warning;

import io.ssyncd.node.Warning;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Keeps client data out of the status page and the support archive. */
public final class ClientDataRedactor {
  /**
   * The prefix that marks the rest of a log line as private. The prefix must never change, because
   * later releases must still redact logs that this release wrote.
   */
  private static final String MARKER = "[private] ";

  private ClientDataRedactor() {}

  /**
   * Marks text that may identify a client, such as a record or a program's output, so that {@link
   * #stripPrivateText} can remove it. The result must be the last part of its message, because
   * everything after the marker is removed.
   */
  public static String markAsPrivateText(String data) {
    return MARKER + data.replace('\n', ' ');
  }

  /** Returns one line without the data that {@link #markAsPrivateText} marked. */
  public static String stripPrivateText(String line) {
    int start = line.indexOf(MARKER);
    return start < 0 ? line : line.substring(0, start) + "(left out)";
  }

  /** Returns a warning's text if it is public, and otherwise its generic title as a sentence. */
  public static String publicText(Warning warning) {
    WarningType entry = WarningCatalogue.find(warning.code()).orElse(null);
    return entry != null && entry.definition().privacy() == WarningPrivacy.PUBLIC
        ? stripPrivateText(warning.text())
        : titleOf(entry) + ".";
  }

  private static String titleOf(@Nullable WarningType entry) {
    return entry == null ? "A plug-in reports a problem" : entry.definition().title();
  }

  /**
   * Returns the version of a warning that may be shown without a password. The text of a private
   * warning is replaced entirely with the generic title from {@link WarningCatalogue}.
   */
  public static Warning redactForStatusPage(Warning warning) {
    WarningType entry = WarningCatalogue.find(warning.code()).orElse(null);
    if (entry != null && entry.definition().privacy() == WarningPrivacy.PUBLIC) {
      return warning;
    }
    Map<String, String> fields = new LinkedHashMap<>();
    for (WarningField field : new WarningField[] {WarningField.MEMBER, WarningField.SUBJECT}) {
      String value = field.valueIn(warning);
      if (value != null) {
        fields.put(field.key(), value);
      }
    }
    Map<String, String> shown = new LinkedHashMap<>(fields);
    // Leave the subject out of the displayed text if it is just "cluster", which tells the reader
    // nothing. The warning's structured fields keep the subject.
    shown.remove(WarningField.SUBJECT.key(), "cluster");
    String where = shown.isEmpty() ? "" : " (" + String.join(", ", shown.values()) + ")";
    return new Warning(
        warning.code(), titleOf(entry) + where + ". Run ssyncdctl status for details.", fields);
  }
}
