package io.ssyncd.cli.response;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import java.util.Map;

/** A warning of the daemon. */
public record WarningView(
    String code, String text, String severity, String advice, Map<String, String> fields) {

  public static WarningView of(Warning warning) {
    return new WarningView(
        warning.code(),
        warning.text(),
        WarningCatalogue.severityOf(warning).lowerCaseName(),
        WarningCatalogue.adviceFor(warning),
        warning.fields());
  }

  public Warning toWarning() {
    return new Warning(code, text, fields);
  }
}
