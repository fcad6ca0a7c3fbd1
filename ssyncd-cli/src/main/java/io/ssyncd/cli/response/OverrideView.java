package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.charset.StandardCharsets;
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

  /** Returns one cell for each heading. A cell holds unescaped bytes, encoded as ISO-8859-1. */
  public List<String> cells() {
    boolean server = json().has("server");
    String superseded = stringField("supersededOn", "");
    return List.of(
        asBytes(scope()) + (server ? "/" + stringField("server") : ""),
        server
            ? stringField("setting")
            : isKeyHidden() ? "hidden-" + keyAlias() : stringField("key"),
        describe("value", "deleted"),
        describe("configured", "added"),
        asBytes(stringField("member")),
        Instant.ofEpochMilli(field("usedMs").asLong()).truncatedTo(ChronoUnit.SECONDS).toString(),
        superseded.isEmpty() ? "" : "superseded on " + asBytes(superseded));
  }

  /** A hidden value is null like an absent one, so only the type of change tells them apart. */
  private String describe(String name, String changeIfAbsent) {
    if (field(name).isTextual()) {
      return stringField(name).isEmpty() ? "(present)" : stringField(name);
    }
    return isKeyHidden() && !stringField("change").equals(changeIfAbsent) ? "(hidden)" : "(absent)";
  }

  private static String asBytes(String name) {
    return new String(name.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
  }
}
