package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.util.List;

/**
 * A replicated record in a JSON response. Its fields depend on the record kind:
 *
 * <ul>
 *   <li>A Pound session has a listener.
 *   <li>An xt_recent entry has packet timestamps.
 *   <li>Any other record has a text that the daemon has formatted for display.
 * </ul>
 *
 * <p>Keys and backend addresses are raw bytes. Each byte is encoded as one ISO-8859-1 character.
 */
public class RecordView extends FarmOrTableView {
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

  public RecordView(JsonNode json) {
    super(json);
  }

  /**
   * Returns whether the record has a session key, even if the key is secret and was omitted from
   * the response.
   */
  public boolean hasKey() {
    return json().has(KEY);
  }

  public boolean hasVisibleKey() {
    return json().hasNonNull(KEY);
  }

  public boolean isKeyHidden() {
    return field(KEY).isNull();
  }

  public String key() {
    return stringField(KEY);
  }

  public boolean hasAliasForHiddenKey() {
    return json().hasNonNull(NAME);
  }

  /** Returns the alias that is shown in place of a secret session key. */
  public String keyAlias() {
    return stringField(NAME);
  }

  /**
   * Returns the backend address if the record is a Pound session. For other records, such as
   * xt_recent entries, returns the client address.
   */
  public String backendOrClientAddress() {
    return stringField("address");
  }

  public boolean hasListener() {
    return json().has(LISTENER);
  }

  public long listenerIndex() {
    return field(LISTENER).asLong();
  }

  public boolean hasListenerPort() {
    return json().hasNonNull(PORT);
  }

  public long listenerPort() {
    return field(PORT).asLong();
  }

  public boolean hasService() {
    return json().has(SERVICE);
  }

  public long serviceIndex() {
    return field(SERVICE).asLong();
  }

  public boolean hasServiceName() {
    return json().hasNonNull(SERVICE_NAME);
  }

  public String serviceName() {
    return stringField(SERVICE_NAME);
  }

  /**
   * Returns whether the session's service is configured in this host's Pound. Returns true if the
   * response does not say.
   */
  public boolean isServiceConfiguredLocally() {
    return field("serviceHere").asBoolean(true);
  }

  public boolean hasBackend() {
    return json().has(BACKEND);
  }

  public long backendIndex() {
    return field(BACKEND).asLong();
  }

  public boolean hasBackendPort() {
    return json().hasNonNull(BACKEND_PORT);
  }

  public long backendPort() {
    return field(BACKEND_PORT).asLong();
  }

  /**
   * Returns whether the session's backend is configured in this host's Pound. Returns true if the
   * response does not say.
   */
  public boolean isBackendConfiguredLocally() {
    return field("backendHere").asBoolean(true);
  }

  public boolean hasNftElementValue() {
    return json().has(DATA);
  }

  public String nftElementValue() {
    return stringField(DATA);
  }

  /** Returns when a session was last used, in milliseconds since 1970. */
  public long lastAccessMs() {
    return field("lastAccessMs").asLong();
  }

  public boolean hasPacketTimestamps() {
    return json().has(STAMPS_MS);
  }

  /** Returns the packet timestamps of an xt_recent entry, in milliseconds since 1970. */
  public List<Long> packetTimestampsMs() {
    return longListField(STAMPS_MS);
  }

  public long lastSeenMs() {
    return field("lastSeenMs").asLong();
  }

  public int packetTtl() {
    return field("ttl").asInt();
  }

  public boolean hasFormattedValue() {
    return json().has(TEXT);
  }

  public String formattedValue() {
    // The text of a map's override omits the value, which is present only if it was revealed.
    String value = json().has("setting") ? "" : stringField("value", "");
    return stringField(TEXT) + (value.isEmpty() ? "" : "; value: " + value);
  }

  /**
   * Returns whether the response has JSON null in place of the record. In {@code ssyncdctl diff},
   * this means that one of the compared members lacks the record.
   */
  public boolean isRecordMissing() {
    return json().isNull();
  }
}
