package io.ssyncd.node.warning;

import io.ssyncd.node.Warning;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** An entry of the {@link WarningCatalogue}. Each area has one enum of them. */
public interface WarningType {
  /**
   * The properties and texts of one warning.
   *
   * @param title a short sentence without a full stop; the status page shows it instead of a
   *     private warning's text
   * @param advice one line of at most 75 columns, printed below the warning
   * @param meaning the manual's explanation, in Markdown
   * @param remedy the manual's full advice, in Markdown
   * @param fields the warning's structured fields, apart from {@code member} and {@code subject},
   *     which any warning may have
   */
  record Definition(
      WarningTopic topic,
      Severity severity,
      WarningPrivacy privacy,
      String title,
      String advice,
      String meaning,
      String remedy,
      List<WarningField> fields) {}

  /** Returns the name of the enum constant. */
  String name();

  Definition definition();

  /** Returns the stable code, such as {@code two-nodes}. */
  default String code() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /**
   * Creates a warning with this catalogue entry's code.
   *
   * @param text the event and its effect; the text must contain no client data if the status page
   *     may show this warning
   * @param values the warning's structured fields, such as {@code
   *     WarningField.MEMBER.withValue(name)}
   */
  default Warning createWarning(String text, WarningField.FieldValue... values) {
    Map<String, String> all = new HashMap<>();
    for (WarningField.FieldValue each : values) {
      all.put(each.field().key(), each.value());
    }
    return new Warning(code(), text, all);
  }

  /** Returns whether the warning has this entry's code. */
  default boolean matches(Warning warning) {
    return code().equals(warning.code());
  }

  /**
   * Returns one line of advice for the operator. An override must tolerate missing fields. The
   * advice must not quote private data, because the status page shows the advice without a
   * password.
   */
  default String adviceForOperator(Warning warning) {
    return definition().advice();
  }
}
