package io.ssyncd.node.warning;

import io.ssyncd.node.Warning;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Separates private text from the messages that contain it. Private text is client data, the output
 * of any program, and anything quoted from a configuration file.
 *
 * <p>The code that obtains such text marks it, and the mark travels with the message, also to other
 * members. Each outlet removes marked text: the log, the status page, the support archive, and the
 * control socket for a user who may not see secrets.
 */
public final class ClientDataRedactor {
  /** Replaces private text. */
  public static final String OMITTED = "(left out)";

  /**
   * The prefix that marks the rest of a message as private. The prefix must never change, because
   * later releases must still redact logs that this release wrote.
   */
  private static final String MARKER = "[private] ";

  /**
   * Matches the start of private text. Release 1.3.0 appended a program's output to the reason for
   * its failure without a marker. Such messages come from members that are not upgraded yet, and
   * stay in logs and in the history of file sets.
   */
  private static final Pattern PRIVATE_TEXT =
      Pattern.compile(
          Pattern.quote(MARKER)
              + "|(?<reason>exited with code \\d+|killed by signal \\d+|its child processes): ");

  private ClientDataRedactor() {}

  /**
   * Marks text so that {@link #stripPrivateText} can remove it. The result must be the last part of
   * its message, because everything after the marker is removed.
   */
  public static String markAsPrivateText(String data) {
    return MARKER + data.replace('\n', ' ').replace('\r', ' ');
  }

  /** Returns a message without the data that {@link #markAsPrivateText} marked. */
  public static String stripPrivateText(String message) {
    Matcher start = PRIVATE_TEXT.matcher(message);
    if (!start.find()) {
      return message;
    }
    return message.substring(0, start.group("reason") == null ? start.start() : start.end())
        + OMITTED;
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
      return new Warning(warning.code(), stripPrivateText(warning.text()), warning.fields());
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
