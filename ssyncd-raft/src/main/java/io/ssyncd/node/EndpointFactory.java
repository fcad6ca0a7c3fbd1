package io.ssyncd.node;

import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.util.List;
import java.util.Map;

/**
 * A kind of record, as this host has it: opens the local ends of its feeds, and says what is told
 * of its records. What nobody says otherwise is right for a kind whose keys and values are text.
 */
public interface EndpointFactory {
  /** The kind of feed that it opens. */
  Kind kind();

  /**
   * Opens the local end of a feed. Does not wait for the process behind it.
   *
   * @throws IllegalArgumentException if no such feed can exist on this host; says why
   */
  Endpoint open(Feed feed);

  /**
   * What is wrong with how it was set up, in words of the configuration file: said when that is
   * read. May look at files.
   */
  default List<Warning> objections() {
    return List.of();
  }

  /**
   * Returns what this host lacks for the kind to work. {@code ssyncd --check} and the daemon's
   * start call it once if the kind is enabled, possibly without root. It must change nothing and
   * return quickly. The warnings are printed or logged, and do not appear in the status.
   */
  default List<Warning> checkHost() {
    return List.of();
  }

  /**
   * Whether its endpoints take out what operators clear and purge, by {@link Endpoint#clear} and
   * {@link Endpoint#forget}; where they do not, a purge says that the records stay with them.
   */
  default boolean forgets() {
    return false;
  }

  /**
   * The files that it runs or believes, by what the configuration calls them: who else could change
   * them is warned of.
   */
  default Map<String, String> files() {
    return Map.of();
  }

  /**
   * What names a record in its scope. Operators look for the texts {@code key}, {@code address} and
   * {@code otherAddress}, which one between two hosts has; of a record whose key is a {@linkplain
   * Endpoint#isSecret secret} {@code key} is left out, so that nothing else may tell it. A byte
   * that is no text is a character of ISO-8859-1.
   */
  default Fields identityOf(SessionKey key) {
    return key instanceof OpaqueKey its ? Fields.of("key", its.key().latin1()) : Fields.NONE;
  }

  /** What else a record says. For people it has a {@code text}, unless the tool knows the kind. */
  default Fields valuesOf(SessionRecord record) {
    return record instanceof OpaqueRecord its
        ? Fields.of("text", its.value().latin1(), "usedMs", its.usedMs())
        : Fields.NONE;
  }

  /**
   * In which part of its scope a record is, such as the service of a farm, as the cluster keeps it:
   * told where {@link HostRecords#part} knows nothing better. Parts are counted, and shown in the
   * order of their fields.
   */
  default Fields partOf(SessionKey key) {
    return Fields.NONE;
  }

  /**
   * Where a record's client is sent, as the cluster keeps it: told where {@link HostRecords#target}
   * knows nothing better. {@code top} counts by it; {@link Fields#NONE} is not counted.
   */
  default Fields targetOf(SessionRecord record) {
    return Fields.NONE;
  }
}
