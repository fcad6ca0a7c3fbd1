package io.ssyncd.node.warning;

import io.ssyncd.node.Warning;
import java.util.LinkedHashMap;
import java.util.Map;

/** Applies the {@link Privacy} of the catalogue to a warning. */
public final class Redaction {
  private Redaction() {}

  /**
   * Returns what may be shown without a password. No part of a private text is kept: it is replaced
   * with the catalogue's title.
   */
  public static Warning forPublic(Warning warning) {
    WarningCatalogue entry = WarningCatalogue.find(warning.code()).orElse(null);
    if (entry != null && entry.privacy() == Privacy.PUBLIC) {
      return warning;
    }
    Map<String, String> fields = new LinkedHashMap<>();
    for (WarningField field : new WarningField[] {WarningField.MEMBER, WarningField.SUBJECT}) {
      String value = field.of(warning);
      if (value != null) {
        fields.put(field.key(), value);
      }
    }
    String title = entry == null ? "A plug-in reports a problem" : entry.title();
    String where = fields.isEmpty() ? "" : " (" + String.join(", ", fields.values()) + ")";
    return new Warning(
        warning.code(), title + where + ". Run ssyncdctl status for details.", fields);
  }
}
