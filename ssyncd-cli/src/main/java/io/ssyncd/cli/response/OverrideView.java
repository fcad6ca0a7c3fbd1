package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;

/** An item of {@code overrides list}: a server's setting, a key of a map, or a certificate. */
public final class OverrideView extends RecordView {
  public static final List<String> HEADINGS =
      List.of("TARGET", "KEY", "VALUE", "CONFIGURED", "MEMBER", "CHANGED", "USER", "");

  public OverrideView(JsonNode json) {
    super(json);
  }

  /** Returns one cell for each heading. A cell holds unescaped bytes, encoded as ISO-8859-1. */
  public List<String> cells() {
    boolean server = json().has("server");
    String superseded = json().path("supersededOn").asText("");
    return List.of(
        asBytes(scope()) + (server ? "/" + json().path("server").asText() : ""),
        server
            ? json().path("setting").asText()
            : isKeyHidden() ? "hidden-" + keyAlias() : json().path("key").asText(),
        describe("value", "deleted"),
        describe("configured", "added"),
        asBytes(json().path("member").asText()),
        Instant.ofEpochMilli(json().path("usedMs").asLong())
            .truncatedTo(ChronoUnit.SECONDS)
            .toString(),
        json().hasNonNull("user") ? asBytes(json().path("user").asText()) : "-",
        superseded.isEmpty() ? "" : "superseded on " + asBytes(superseded));
  }

  /** A hidden value is null like an absent one, so only the type of change tells them apart. */
  private String describe(String name, String changeIfAbsent) {
    if (json().path(name).isTextual()) {
      return json().path(name).asText().isEmpty() ? "(present)" : json().path(name).asText();
    }
    return isKeyHidden() && !json().path("change").asText().equals(changeIfAbsent)
        ? "(hidden)"
        : "(absent)";
  }

  private static String asBytes(String name) {
    return new String(name.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
  }
}
