package io.ssyncd.daemon.control.api;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.Fields;
import io.ssyncd.node.SyncNode;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.session.internal.KeyName;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.util.Collection;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hides secret session keys in the response to one control request. Handlers must use this class to
 * show, compare or sort keys.
 *
 * <p>A key is secret if its Pound service identifies clients by password. A key is also treated as
 * secret if this host does not know the service's session type.
 *
 * <p>In JSON, a secret key is replaced by null, and the {@code name} field holds an alias for the
 * session. An authorized client can get the real key by sending {@code "reveal":true}. Searches by
 * an unauthorized client never match a secret key. If a record kind has secret contents, the fields
 * {@code value} and {@code configured} are replaced by null too.
 */
public final class SecretRedactor {
  private static final Logger log = LoggerFactory.getLogger(SecretRedactor.class);

  private final Predicate<SessionKey> secret;
  private final RecordJsonConverter json;
  private final boolean maySeeSecrets;
  private final boolean reveal;
  private volatile boolean skipped;

  /**
   * @param secret tests whether a session key is secret
   * @param json converts records to JSON without redaction
   * @param maySeeSecrets whether the client is authorized to see secret keys
   * @param reveal whether to include secret keys in the output
   */
  public SecretRedactor(
      Predicate<SessionKey> secret,
      RecordJsonConverter json,
      boolean maySeeSecrets,
      boolean reveal) {
    this.secret = secret;
    this.json = json;
    this.maySeeSecrets = maySeeSecrets;
    this.reveal = reveal;
  }

  /** Creates a redactor with the permissions of the client that sent the request. */
  public static SecretRedactor forRequest(SyncNode node, ObjectNode request, ControlResponse reply)
      throws IOException, NotPermittedException {
    return forRequest(
        node::isSecret, RecordJsonConverter.forNode(node), request, reply.clientCredentials());
  }

  /**
   * Creates a redactor for a client, and logs any attempt to reveal secret keys.
   *
   * @throws NotPermittedException if an unauthorized client asks to reveal secret keys
   */
  static SecretRedactor forRequest(
      Predicate<SessionKey> isSecretKey,
      RecordJsonConverter converter,
      ObjectNode request,
      ControlClientCredentials credentials)
      throws NotPermittedException {
    boolean reveal = request.path("reveal").asBoolean();
    if (reveal) {
      String command = UntrustedText.quote(request.path("verb").asText());
      String user = UntrustedText.quote(credentials.user());
      if (!credentials.canSeeSecrets()) {
        log.warn("Refused to reveal secret session keys to user {} (command {}).", user, command);
        throw new NotPermittedException(
            "user "
                + credentials.user()
                + " may not reveal secret session keys; only "
                + ControlClientCredentials.SECRET_READERS_TEXT
                + " may");
      }
      log.info("Revealed secret session keys to user {} (command {}).", user, command);
    }
    return new SecretRedactor(isSecretKey, converter, credentials.canSeeSecrets(), reveal);
  }

  /** Returns the record as JSON, with a hidden session key replaced by null. */
  public ObjectNode recordToJson(SessionRecord record) {
    return redactContents(record.key(), redactKey(record.key(), json.recordToJson(record)));
  }

  /**
   * Returns the JSON fields that identify a record: its kind, its farm, table or map, its Pound
   * service if any, and its key. A secret session key is replaced by null unless the request
   * reveals secrets.
   */
  public ObjectNode keyToJson(SessionKey key) {
    return redactKey(key, json.keyToJson(key));
  }

  /** Returns the record's value fields as JSON, without the key. */
  public ObjectNode valuesToJson(SessionRecord record) {
    return redactContents(record.key(), json.valuesToJson(record));
  }

  private ObjectNode redactContents(SessionKey key, ObjectNode item) {
    return !reveal && key.kind().hasSecretContents()
        ? item.putNull("value").putNull("configured")
        : item;
  }

  private ObjectNode redactKey(SessionKey key, ObjectNode item) {
    if (item.has("key") && shouldRedactKey(key)) {
      item.putNull("key");
    }
    return item;
  }

  /** Returns whether the key is secret and the request did not ask to reveal secrets. */
  public boolean shouldRedactKey(SessionKey key) {
    return !reveal && secret.test(key);
  }

  /**
   * Returns whether the key is secret and the client is not authorized to learn it, even
   * indirectly.
   */
  public boolean mustHideKeyFromClient(SessionKey key) {
    return !maySeeSecrets && secret.test(key);
  }

  /**
   * Returns the JSON converter that does not hide secrets. The caller must not leak secret keys to
   * the client.
   */
  public RecordJsonConverter nonRedactingConverter() {
    return json;
  }

  /**
   * Returns whether a session matches a search. A secret session key never matches for a client
   * that may not see it. Once such a key has been passed to this method, {@link
   * #wereSecretKeysExcludedFromSearch} returns true.
   *
   * @param searchTextEqualsKey whether the search text equals the session key
   */
  public boolean isMatchVisibleToClient(SessionKey key, boolean searchTextEqualsKey) {
    // Set "skipped" for every key that the client may not see, even if the key does not match the
    // search. The client sees this flag in the response, so setting it only on a match would
    // confirm that the client had guessed a secret key.
    if ((searchTextEqualsKey || !skipped) && mustHideKeyFromClient(key)) {
      skipped = true;
      return false;
    }
    return searchTextEqualsKey;
  }

  public boolean wereSecretKeysExcludedFromSearch() {
    return skipped;
  }

  /**
   * Returns a function that formats a checksum of the replicated state for this client.
   *
   * <p>If the state contains secret session keys that the client may not see, the function replaces
   * the checksum with an opaque alias. The real checksum would let the client confirm a guessed
   * key. A checksum keeps the same alias until the daemon restarts.
   */
  public UnaryOperator<String> createDigestRedactor(TableView table) {
    return containsSecretsHiddenFromClient(table)
        ? digest -> KeyName.of(Bytes.utf8(digest))
        : digest -> digest;
  }

  boolean containsSecretsHiddenFromClient(TableView table) {
    return !maySeeSecrets
        && table.counts().keySet().stream()
            .anyMatch(scope -> hasForbiddenKeyInFarmOrTable(scope, table));
  }

  /**
   * Returns whether a farm, table or map contains a secret key that this client may not see. Checks
   * only one key per Pound service, because all sessions of a service have the same session type.
   */
  private boolean hasForbiddenKeyInFarmOrTable(Scope scope, TableView table) {
    Set<Fields> checkedServices = new HashSet<>();
    Collection<SessionRecord> samples =
        scope.kind().isProxy() ? table.groups(scope).keySet() : table.records(scope);
    for (SessionRecord record : samples) {
      if (checkedServices.add(json.poundServiceFieldsFromKey(record.key()))
          && mustHideKeyFromClient(record.key())) {
        return true;
      }
    }
    return false;
  }
}
