package io.ssyncd.node;

import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Translates between replicated records and their form in the local proxy or kernel. For example,
 * Pound identifies a service by its position in the configuration file, which can differ between
 * hosts. The cluster therefore uses an identifier that is independent of that position.
 * Thread-safe; never blocks.
 */
public interface HostRecords {
  /**
   * An instance that knows no local form of any record, so every lookup returns an empty result.
   *
   * @hidden
   */
  HostRecords NONE = new HostRecords() {};

  /**
   * Translates a replicated key into the key that the proxy or kernel uses on this host ("here").
   * Returns empty if there is no local equivalent.
   *
   * @hidden
   */
  default Optional<SessionKey> here(SessionKey replicated) {
    return Optional.empty();
  }

  /**
   * Translates a replicated record into the form that the proxy or kernel uses on this host
   * ("here"). Returns empty if there is no local equivalent.
   *
   * @hidden
   */
  default Optional<SessionRecord> here(SessionRecord replicated) {
    return Optional.empty();
  }

  /**
   * Translates a key from the local proxy or kernel into the form that is kept in the replicated
   * state. This is the reverse of {@link #here(SessionKey)}. Returns empty if this host knows no
   * translation for the key, or the key needs none.
   *
   * <p>For example, Pound identifies a service by its position in the configuration file. This
   * method replaces the position with a label, which does not depend on the order of the services.
   * It does so only if all members support labels.
   *
   * @hidden
   */
  default Optional<SessionKey> kept(SessionKey local) {
    return Optional.empty();
  }

  /**
   * Translates a record from the local proxy or kernel into the form that is kept in the replicated
   * state. Returns empty if this host knows no translation for the record, or the record needs
   * none.
   *
   * @hidden
   */
  default Optional<SessionRecord> kept(SessionRecord local) {
    return Optional.empty();
  }

  /**
   * Describes the group under which a record is displayed, such as the Pound service that holds the
   * session on this host. Returns {@link Fields#NONE} if the record has no equivalent on this host,
   * or if records of its kind are not grouped.
   *
   * @hidden
   */
  default Fields part(SessionKey replicated) {
    return Fields.NONE;
  }

  /**
   * Returns display fields for the backend to which this host routes the record's client, or {@link
   * Fields#NONE} if there is none.
   *
   * @hidden
   */
  default Fields target(SessionRecord replicated) {
    return Fields.NONE;
  }

  /**
   * Looks up a session in the replicated state under its other key format. One session can
   * temporarily be stored under two keys. One key identifies the Pound service by its position in
   * the configuration file, and the other by a position-independent label.
   *
   * @param key the session's key in either format
   * @param table the replicated state to search
   * @return the session that is stored under the other key, or null if there is none
   * @hidden
   */
  default @Nullable SessionRecord other(SessionKey key, TableView table) {
    SessionKey local = here(key).orElse(key);
    for (SessionKey candidate : List.of(local, kept(local).orElse(local))) {
      SessionRecord found = candidate.equals(key) ? null : table.get(candidate);
      if (found != null) {
        return found;
      }
    }
    return null;
  }
}
