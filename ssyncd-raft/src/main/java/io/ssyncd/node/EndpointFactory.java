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
 * Opens the local endpoints for one record kind, and defines how its records are displayed. The
 * default methods suit a kind whose keys and values are text.
 */
public interface EndpointFactory {
  /** Returns the record kind for which this factory opens endpoints. */
  Kind kind();

  /**
   * Opens the endpoint for a farm or a group of tables or maps, without waiting for the proxy or
   * kernel.
   *
   * @throws IllegalArgumentException if the feed cannot exist on this host
   */
  Endpoint open(Feed feed);

  /**
   * Returns warnings about this record kind's settings, which are reported when the configuration
   * file is read. The method may access files.
   */
  default List<Warning> objections() {
    return List.of();
  }

  /**
   * Returns a warning for each prerequisite of this record kind that is missing on this host. If
   * the kind is enabled, this method is called once by {@code ssyncd --check} and at daemon
   * startup, possibly without root. It must change nothing and return quickly. The warnings are
   * printed or logged, and do not appear in the status.
   */
  default List<Warning> checkHost() {
    return List.of();
  }

  /**
   * Returns whether this factory's endpoints can delete records from the local proxy or kernel,
   * through {@link Endpoint#clear} and {@link Endpoint#forget}. If they cannot, an operator who
   * purges records is told that the local copies remain.
   */
  default boolean forgets() {
    return false;
  }

  /**
   * Returns the paths of the files that this record kind executes or trusts, by setting name. The
   * daemon warns if other users can modify them.
   */
  default Map<String, String> files() {
    return Map.of();
  }

  /**
   * Returns the display fields that identify a record within its farm, table or map. Operators can
   * search the text fields {@code key}, {@code address} and {@code otherAddress} (the second host
   * of a pair). If the key is {@linkplain Endpoint#isSecret secret}, only the field {@code key} is
   * hidden, so no other field may reveal it. Binary bytes are decoded as ISO-8859-1.
   */
  default Fields identityOf(SessionKey key) {
    return key instanceof OpaqueKey opaque ? Fields.of("key", opaque.key().latin1()) : Fields.NONE;
  }

  /**
   * Returns the display fields for a record's value. They must include a readable {@code text}
   * field, unless the command-line tool has its own formatting for the record kind.
   */
  default Fields valuesOf(SessionRecord record) {
    return record instanceof OpaqueRecord opaque
        ? Fields.of("text", opaque.value().latin1(), "usedMs", opaque.usedMs())
        : Fields.NONE;
  }

  /**
   * Returns the fields by which records are grouped and sorted when their counts are displayed,
   * such as a session's Pound service. The fields are derived from the replicated key alone. Used
   * only if {@link HostRecords#part} finds no group in this host's configuration.
   */
  default Fields partOf(SessionKey key) {
    return Fields.NONE;
  }

  /**
   * Returns display fields for the backend to which a record routes its client. The fields are
   * derived from the replicated record alone, and are used if {@link HostRecords#target} finds no
   * backend in this host's configuration. The {@code top} command counts records by these fields,
   * and skips records for which the result is {@link Fields#NONE}.
   */
  default Fields targetOf(SessionRecord record) {
    return Fields.NONE;
  }
}
