package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.Fields;
import io.ssyncd.node.SyncNode;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.KeyName;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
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
 * Records as who asks may know them; of one request. The key of a session is a secret if its
 * service knows its clients by their passwords, or if this host does not know how it does. Whatever
 * a verb shows, compares or sorts by a key, it does by this:
 *
 * <ul>
 *   <li>a secret is null, but with {@code "reveal":true} for who may see secrets; the {@code name}
 *       still tells it from others;
 *   <li>for who may not, it is no text, whatever it is compared with.
 * </ul>
 */
final class Masked {
  private static final Logger log = LoggerFactory.getLogger(Masked.class);

  private final Predicate<SessionKey> secret;
  private final SessionJson json;
  private final boolean maySee;
  private final boolean reveal;
  private volatile boolean skipped;

  /**
   * @param secret whether a key is a secret
   * @param json all that there is to tell
   * @param maySee whether who asks may see secrets
   * @param reveal whether they are shown
   */
  Masked(Predicate<SessionKey> secret, SessionJson json, boolean maySee, boolean reveal) {
    this.secret = secret;
    this.json = json;
    this.maySee = maySee;
    this.reveal = reveal;
  }

  /** For who asks. */
  static Masked on(SyncNode node, ObjectNode request, Reply reply)
      throws IOException, NotPermittedException {
    return on(node::isSecret, SessionJson.on(node), request, reply.access());
  }

  /**
   * The same. What is revealed is noted in the log.
   *
   * @throws NotPermittedException if secrets are to be revealed to somebody who may not see them
   */
  static Masked on(
      Predicate<SessionKey> secret, SessionJson json, ObjectNode request, Access access)
      throws NotPermittedException {
    boolean reveal = request.path("reveal").asBoolean();
    if (reveal) {
      String verb = Shown.text(request.path("verb").asText());
      String user = Shown.text(access.user());
      if (!access.seesSecrets()) {
        log.warn("Refused to reveal secret session keys to user {} (command {}).", user, verb);
        throw new NotPermittedException(
            "user "
                + access.user()
                + " may not reveal secret session keys; only "
                + Access.SEE_SECRETS
                + " may");
      }
      log.info("Revealed secret session keys to user {} (command {}).", user, verb);
    }
    return new Masked(secret, json, access.seesSecrets(), reveal);
  }

  /** Returns a view that never shows secret keys, even to a caller who may see them. */
  static Masked withoutRevealing(Predicate<SessionKey> secret, SessionJson json, Access access) {
    return new Masked(secret, json, access.seesSecrets(), /* reveal= */ false);
  }

  /** A record. */
  ObjectNode of(SessionRecord record) {
    return masked(record.key(), json.of(record));
  }

  /** A key alone. */
  ObjectNode key(SessionKey key) {
    return masked(key, json.key(key));
  }

  /** What a record says beside whose it is. */
  ObjectNode values(SessionRecord record) {
    return json.values(record);
  }

  private ObjectNode masked(SessionKey key, ObjectNode item) {
    if (item.has("key") && hides(key)) {
      item.putNull("key");
    }
    return item;
  }

  /** Whether a key is not shown. */
  boolean hides(SessionKey key) {
    return !reveal && secret.test(key);
  }

  /** Whether who asks must not come to know a key, in whatever form. */
  boolean withholds(SessionKey key) {
    return !maySee && secret.test(key);
  }

  /** All that there is to tell: who takes a key from it answers for who is told. */
  SessionJson json() {
    return json;
  }

  /**
   * Whether a session is one that a text means.
   *
   * @param equal whether the text is its key
   */
  boolean means(SessionKey key, boolean equal) {
    // That something was skipped must not depend on what would have been found.
    if ((equal || !skipped) && withholds(key)) {
      skipped = true;
      return false;
    }
    return equal;
  }

  /** Whether a text was not compared with all keys that it could have meant. */
  boolean skipped() {
    return skipped;
  }

  /** The same, said in an answer. */
  ObjectNode noting(ObjectNode answer) {
    return skipped ? answer.put("secretsSkipped", true) : answer;
  }

  /**
   * How digests of a table are told. A guess can be tried against one, so those of a table with
   * withheld keys go by a name, which is the same for the same digest while the daemon runs.
   */
  UnaryOperator<String> digests(TableView table) {
    return withholdsAny(table) ? digest -> KeyName.of(Bytes.utf8(digest)) : digest -> digest;
  }

  /** Whether a table has keys that who asks must not come to know. */
  boolean withholdsAny(TableView table) {
    return !maySee && table.counts().keySet().stream().anyMatch(scope -> withholds(scope, table));
  }

  /** Of a service one key is asked about: how it knows its clients is the same for all. */
  private boolean withholds(Scope scope, TableView table) {
    Set<Fields> parts = new HashSet<>();
    Collection<SessionRecord> some =
        scope.kind().isProxy() ? table.groups(scope).keySet() : table.records(scope);
    for (SessionRecord record : some) {
      if (parts.add(json.partAsKept(record.key())) && withholds(record.key())) {
        return true;
      }
    }
    return false;
  }
}
