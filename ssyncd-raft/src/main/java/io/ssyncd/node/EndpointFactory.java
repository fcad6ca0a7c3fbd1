package io.ssyncd.node;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Adds support for one kind of record, such as Pound sessions or xt_recent entries. The factory
 * opens the {@link Endpoint} adapters that read and write such records on this host, and defines
 * how the records are displayed. The default methods suit text keys and values.
 */
public interface EndpointFactory {
  /**
   * Returns a factory for one source and one sink that need no closing. The source determines the
   * kind.
   */
  static EndpointFactory of(SessionSource source, SessionSink sink) {
    record Pair(SessionSource source, SessionSink sink) implements Endpoint, EndpointFactory {
      @Override
      public Kind kind() {
        return source.feed().kind();
      }

      @Override
      public Endpoint open(Feed feed) {
        if (!feed.equals(source.feed())) {
          throw new IllegalArgumentException("the source reads " + source.feed() + ", not " + feed);
        }
        return this;
      }

      @Override
      public void close() {}
    }
    return new Pair(source, sink);
  }

  /** Returns the record kind for which this factory opens endpoints. */
  Kind kind();

  /**
   * Opens the endpoint for a farm or a group of tables or maps, without waiting for the proxy or
   * kernel.
   *
   * @throws IllegalArgumentException if that farm or group cannot exist on this host
   */
  Endpoint open(Feed feed);

  /**
   * Does the slow, one-time work that {@link #open} needs, such as loading a native library. A slow
   * {@code open} would stall the member's main loop and could cost it the leadership. Called on the
   * thread that starts or reconfigures the member, also if the kind is not replicated at present.
   *
   * @hidden
   */
  default void prepareToOpen() {}

  /**
   * Returns warnings ("objections") about the settings for this kind of record. They are reported
   * when the configuration file is read. The method may access files.
   *
   * @hidden
   */
  default List<Warning> objections() {
    return List.of();
  }

  /**
   * Returns a warning for each prerequisite of this record kind that is missing on this host. If
   * the kind is enabled, this method is called once by {@code ssyncd --check} and at daemon
   * startup, possibly without root. It must change nothing and return quickly. The warnings are
   * printed or logged, and do not appear in the status.
   *
   * @hidden
   */
  default List<Warning> findMissingHostPrerequisites() {
    return List.of();
  }

  /**
   * Returns whether this host's proxy still runs, or its rules are still loaded, for a farm or
   * record kind whose replication is stopped. If so, {@code status} reports the stop as a fault.
   * Called every two seconds. The method may block briefly, and must change nothing.
   *
   * @param table the replicated records
   * @throws IOException if the host cannot be inspected; the stop then counts as a fault
   */
  default boolean takesNewClients(Feed feed, TableView table) throws IOException {
    return false;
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
   * Returns whether {@link Endpoint#forget} can only set the key's data to zero, because the proxy
   * cannot delete such a key.
   *
   * @hidden
   */
  default boolean keepsKeyAfterDeletion(SessionKey key) {
    return false;
  }

  /**
   * Returns whether a balancer that reports this warning can delete no key at all, and only sets
   * the data to zero.
   *
   * @hidden
   */
  default boolean keepsAllKeysDuring(String warningCode) {
    return false;
  }

  /**
   * Returns whether the record's entry, once it is set to zero, would stay in the proxy for good.
   *
   * @hidden
   */
  default boolean keepsZeroedEntry(SessionRecord record) {
    return false;
  }

  /**
   * Checks that {@link #keysOf} covers the tables that never have replicated records.
   *
   * @throws LogUnavailableException if this member does not know them at present
   * @hidden
   */
  default void requireAllTablesKnown(@Nullable Endpoint endpoint) throws LogUnavailableException {}

  /**
   * Returns the keys under which this kind's tables would hold a client, whether or not they do. By
   * default, the client's bytes are the key in each table that has records.
   *
   * @param client an address or a key, as an operator has typed it
   * @param matches selects the client's keys in a table where they cannot be derived
   * @param endpoint the open endpoint, if it is a {@code ClusterAwareEndpoint}
   * @hidden
   */
  default List<SessionKey> keysOf(
      Bytes client, Predicate<SessionKey> matches, TableView state, @Nullable Endpoint endpoint) {
    return state.counts().keySet().stream()
        .filter(table -> table.kind() == kind() && !kind().hasOwnEncoding())
        .filter(table -> client.length() <= OpaqueKey.MAX_KEY_BYTES)
        .<SessionKey>map(table -> new OpaqueKey(table, client))
        .toList();
  }

  /**
   * Returns the paths of the programs that ssyncd runs and the files that it trusts for this kind
   * of record. Each key names the setting that holds the path. The daemon warns if other users can
   * modify these files.
   *
   * @hidden
   */
  default Map<String, String> files() {
    return Map.of();
  }

  /**
   * Returns the display fields that identify a record within its farm, table or map. Binary data is
   * decoded as ISO-8859-1.
   *
   * <p>Operators can search three text fields: {@code key}, {@code address}, and {@code
   * otherAddress} for a record with two IP addresses.
   *
   * <p>For a {@linkplain Endpoint#isSecret secret} key, the output hides only the field {@code
   * key}. The other fields must therefore not reveal the key.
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
   * Returns the display fields of the group to which a record belongs, such as a session's Pound
   * service. Commands count records per group, and sort the counts by these fields.
   *
   * <p>This method uses only the replicated key. It is called when {@link HostRecords#part} cannot
   * find the group in this host's configuration.
   *
   * @hidden
   */
  default Fields partOf(SessionKey key) {
    return Fields.NONE;
  }

  /**
   * Describes the backend to which a record routes its client, using only the replicated record.
   * This is the fallback for when {@link HostRecords#target} does not find the backend in this
   * host's configuration.
   *
   * <p>The {@code top} command counts records per backend. It skips a record if the result is
   * {@link Fields#NONE}.
   */
  default Fields targetOf(SessionRecord record) {
    return Fields.NONE;
  }
}
