package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.session.Kind;
import java.util.ArrayList;
import java.util.List;

/**
 * A replicated record, or a part of one, in a response. It stays JSON, because each record kind's
 * plug-in defines the fields:
 *
 * <ul>
 *   <li>A Pound session has a listener.
 *   <li>An xt_recent entry has packet timestamps.
 *   <li>Any other record has a text that the daemon has formatted for display.
 * </ul>
 *
 * <p>Keys and backend addresses are raw bytes. Each byte is encoded as one ISO-8859-1 character.
 */
public class RecordView implements FarmOrTable {
  private static final String KEY = "key";
  private static final String NAME = "name";
  private static final String LISTENER = "listener";
  private static final String PORT = "port";
  private static final String SERVICE = "service";
  private static final String SERVICE_NAME = "serviceName";
  private static final String BACKEND = "backend";
  private static final String BACKEND_PORT = "backendPort";
  private static final String DATA = "data";
  private static final String STAMPS_MS = "stampsMs";
  private static final String TEXT = "text";

  /** A record without fields. */
  public static final RecordView NONE = new RecordView(MissingNode.getInstance());

  private final JsonNode json;

  public RecordView(JsonNode json) {
    this.json = json;
  }

  /** Returns the balancer that has counted a summed table's entry, or "" for any other record. */
  public String countingMember() {
    // An override has this field too, for its author.
    return kind().equals(Kind.HAPROXY.word()) ? json.path("member").asText() : "";
  }

  JsonNode json() {
    return json;
  }

  @Override
  public String kind() {
    return json.path("kind").asText();
  }

  public boolean hasFarmOrTableName() {
    return json.hasNonNull("scope");
  }

  @Override
  public String scope() {
    return json.path("scope").asText();
  }

  /**
   * Returns whether the record has a session key, even if the key is secret and was omitted from
   * the response.
   */
  public boolean hasKey() {
    return json.has(KEY);
  }

  public boolean hasVisibleKey() {
    return json.hasNonNull(KEY);
  }

  public boolean isKeyHidden() {
    return json.path(KEY).isNull();
  }

  public String key() {
    return json.path(KEY).asText();
  }

  public boolean hasAliasForHiddenKey() {
    return json.hasNonNull(NAME);
  }

  /** Returns the alias that is shown in place of a secret session key. */
  public String keyAlias() {
    return json.path(NAME).asText();
  }

  /**
   * Returns the backend address if the record is a Pound session. For other records, such as
   * xt_recent entries, returns the client address.
   */
  public String backendOrClientAddress() {
    return json.path("address").asText();
  }

  public boolean hasListener() {
    return json.has(LISTENER);
  }

  public long listenerIndex() {
    return json.path(LISTENER).asLong();
  }

  public boolean hasListenerPort() {
    return json.hasNonNull(PORT);
  }

  public long listenerPort() {
    return json.path(PORT).asLong();
  }

  public boolean hasService() {
    return json.has(SERVICE);
  }

  public long serviceIndex() {
    return json.path(SERVICE).asLong();
  }

  public boolean hasServiceName() {
    return json.hasNonNull(SERVICE_NAME);
  }

  public String serviceName() {
    return json.path(SERVICE_NAME).asText();
  }

  /**
   * Returns whether the session's service is configured in this host's Pound. Returns true if the
   * response does not say.
   */
  public boolean isServiceConfiguredLocally() {
    return json.path("serviceHere").asBoolean(true);
  }

  public boolean hasBackend() {
    return json.has(BACKEND);
  }

  public long backendIndex() {
    return json.path(BACKEND).asLong();
  }

  public boolean hasBackendPort() {
    return json.hasNonNull(BACKEND_PORT);
  }

  public long backendPort() {
    return json.path(BACKEND_PORT).asLong();
  }

  /**
   * Returns whether the session's backend is configured in this host's Pound. Returns true if the
   * response does not say.
   */
  public boolean isBackendConfiguredLocally() {
    return json.path("backendHere").asBoolean(true);
  }

  public boolean hasNftElementValue() {
    return json.has(DATA);
  }

  public String nftElementValue() {
    return json.path(DATA).asText();
  }

  /** Returns when a session was last used, in milliseconds since 1970. */
  public long lastAccessMs() {
    return json.path("lastAccessMs").asLong();
  }

  public boolean hasPacketTimestamps() {
    return json.has(STAMPS_MS);
  }

  /** Returns the packet timestamps of an xt_recent entry, in milliseconds since 1970. */
  public List<Long> packetTimestampsMs() {
    List<Long> stamps = new ArrayList<>();
    json.path(STAMPS_MS).forEach(stamp -> stamps.add(stamp.asLong()));
    return stamps;
  }

  public long lastSeenMs() {
    return json.path("lastSeenMs").asLong();
  }

  public int packetTtl() {
    return json.path("ttl").asInt();
  }

  public boolean hasFormattedValue() {
    return json.has(TEXT);
  }

  public String formattedValue() {
    // The text of a map's override omits the value, which is present only if it was revealed.
    String value = json.has("setting") ? "" : json.path("value").asText("");
    return json.path(TEXT).asText() + (value.isEmpty() ? "" : "; value: " + value);
  }
}
