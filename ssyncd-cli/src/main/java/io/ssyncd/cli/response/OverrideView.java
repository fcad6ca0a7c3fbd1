package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.TerminalEscaper;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;

/** An item of {@code overrides list}: a server's state or weight, or one key of a map or ACL. */
public final class OverrideView extends RecordView {
  public static final List<String> HEADINGS =
      List.of("TARGET", "KEY", "VALUE", "CONFIGURED", "MEMBER", "CHANGED", "");

  public OverrideView(JsonNode json) {
    super(json);
  }

  /** Returns one cell for each heading. Control characters are not escaped. */
  public List<String> cells() {
    boolean server = json().has("server");
    String superseded = stringField("supersededOn", "");
    return List.of(
        farmOrTableName() + (server ? "/" + decode("server") : ""),
        server ? decode("setting") : isKeyHidden() ? "hidden-" + keyAlias() : decode("key"),
        describe("value", "deleted"),
        describe("configured", "added"),
        stringField("member"),
        Instant.ofEpochMilli(field("usedMs").asLong()).truncatedTo(ChronoUnit.SECONDS).toString(),
        superseded.isEmpty() ? "" : "superseded on " + superseded);
  }

  /** A hidden value is null like an absent one, so only the type of change tells them apart. */
  private String describe(String name, String changeIfAbsent) {
    if (field(name).isTextual()) {
      return stringField(name).isEmpty() ? "(present)" : decode(name);
    }
    return isKeyHidden() && !stringField("change").equals(changeIfAbsent) ? "(hidden)" : "(absent)";
  }

  private String decode(String name) {
    return TerminalEscaper.decodeByteStringAsUtf8(stringField(name));
  }
}
