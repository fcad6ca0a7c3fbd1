package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.Foreign;
import io.ssyncd.cli.PlaceText;

/** Records in words. A key that is a secret is told by its name alone. */
final class RecordText {
  private RecordText() {}

  /** Where it is, and whose: {@code http shop, port 443, service web, key client}. */
  static String place(JsonNode record) {
    String scope = Rates.name(record);
    if (record.has("listener")) {
      return scope + ", " + PlaceText.of(record) + ", " + key(record);
    }
    return scope + ", " + (record.has("key") ? key(record) : record.path("address").asText());
  }

  static String key(JsonNode record) {
    return record.hasNonNull("key")
        ? "key " + Foreign.letters(record.path("key").asText())
        : "session " + record.path("name").asText() + " (secret key hidden)";
  }

  /** What it says: the backend, when a client was seen, or what the daemon has of it in words. */
  static String value(JsonNode record) {
    if (record.has("backend")) {
      return "backend "
          + PlaceText.backendOfService(record)
          + ", last used "
          + Ages.second(record.path("lastAccessMs").asLong());
    }
    if (record.has("stampsMs")) {
      JsonNode stamps = record.path("stampsMs");
      return stamps.size()
          + (stamps.size() == 1 ? " packet" : " packets")
          + ", from "
          + Ages.second(stamps.path(0).asLong())
          + " to "
          + Ages.second(record.path("lastSeenMs").asLong());
    }
    return Foreign.letters(record.path("text").asText());
  }
}
