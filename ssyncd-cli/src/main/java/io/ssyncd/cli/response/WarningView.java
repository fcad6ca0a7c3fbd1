package io.ssyncd.cli.response;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import java.util.Map;
import java.util.Optional;

/** A warning of the daemon. A daemon of release 1.0.0 sends only the code and the text. */
public record WarningView(
    String code,
    String text,
    String severity,
    Optional<String> advice,
    Map<String, String> fields) {

  public static WarningView of(Warning warning) {
    return new WarningView(
        warning.code(),
        warning.text(),
        WarningCatalogue.severityOf(warning).lowerCaseName(),
        Optional.of(WarningCatalogue.adviceFor(warning)),
        warning.fields());
  }

  public Warning toWarning() {
    return new Warning(code, text, fields);
  }
}
