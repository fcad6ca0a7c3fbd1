package io.ssyncd.node;

import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A view that translates between replicated records and their form in the local proxy or kernel.
 * For example, Pound identifies services by position, whereas the cluster uses labels. Thread-safe;
 * never blocks.
 */
public interface HostRecords {
  /** A view that translates nothing: every lookup returns an empty result. */
  HostRecords NONE = new HostRecords() {};

  /**
   * Translates a replicated key into the key that the local proxy or kernel uses. Returns empty if
   * there is no local equivalent.
   */
  default Optional<SessionKey> here(SessionKey replicated) {
    return Optional.empty();
  }

  /**
   * Translates a replicated record into its form in the local proxy or kernel. Returns empty if
   * there is no local equivalent.
   */
  default Optional<SessionRecord> here(SessionRecord replicated) {
    return Optional.empty();
  }

  /**
   * Translates a key from the local proxy or kernel into its replicated form, for example from a
   * Pound service's position to its label. The replicated form is used once all members support it.
   * Returns empty if the key is unknown locally or needs no translation.
   */
  default Optional<SessionKey> kept(SessionKey local) {
    return Optional.empty();
  }

  /**
   * Translates a local record into its replicated form. Returns empty if the record is unknown
   * locally or needs no translation.
   */
  default Optional<SessionRecord> kept(SessionRecord local) {
    return Optional.empty();
  }

  /**
   * Returns display fields for the local group of a record, such as its Pound service. Returns
   * {@link Fields#NONE} if the record has no local equivalent or its kind has no groups.
   */
  default Fields part(SessionKey replicated) {
    return Fields.NONE;
  }

  /**
   * Returns display fields for the backend to which this host routes the record's client, or {@link
   * Fields#NONE} if there is none.
   */
  default Fields target(SessionRecord replicated) {
    return Fields.NONE;
  }

  /**
   * Returns the duplicate of a session that the replicated state holds under a different key
   * format, or null if there is none. After an upgrade, a session can temporarily have two keys:
   * one identifies its Pound service by position, and the other by label.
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
