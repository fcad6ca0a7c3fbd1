package io.ssyncd.sink.haproxy.override;

import io.ssyncd.session.Scope;
import io.ssyncd.sink.readiness.Findings;
import io.ssyncd.source.haproxy.AdminSocket;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The servers or the maps of one HAProxy process: what its files configured, and what ssyncd last
 * saw or wrote. Any other difference is an operator's change. Not thread-safe.
 */
interface RuntimeState {
  /**
   * An operator's change to one key.
   *
   * @param writable whether other balancers can be given the new values safely
   * @param firstRead whether the change may be as old as the process
   */
  record Change(
      Scope scope,
      String key,
      List<String> configured,
      List<Occurrence> before,
      List<Occurrence> after,
      boolean writable,
      boolean firstRead) {}

  /**
   * Reads what is due, and reports the operators' changes.
   *
   * @param force selects the scopes to read even if they are not due
   * @return whether anything has changed
   */
  boolean read(
      AdminSocket socket,
      AdminSocket.ProcessInfo process,
      Predicate<Scope> force,
      Consumer<Change> to)
      throws IOException, InterruptedException;

  /** Returns the values that the files gave the key, or null if it cannot be written here. */
  @Nullable List<String> configured(Scope scope, String key);

  /**
   * Returns whether a key that cannot be written now may return without a change to HAProxy's
   * files.
   */
  boolean isTemporarilyAbsent(Scope scope, String key);

  /** Returns whether a failover to this balancer loses the overrides of the scope. */
  boolean lacks(Scope scope);

  /**
   * Sets the overrides that should apply. All other keys should have their configured values.
   *
   * @return the scopes that must be read again and then written
   */
  Set<Scope> setWanted(Map<Scope, Map<String, List<Occurrence>>> overrides);

  /**
   * Notes what the next {@link #write} will change. If that write is interrupted, its effects are
   * then not mistaken for an operator's.
   */
  void planWrite();

  void write(AdminSocket socket) throws IOException, InterruptedException;

  /** Returns the scopes in which the last write could not apply all overrides. */
  Set<Scope> failedScopes();

  void report(Findings to);

  /** Returns the number of servers or map entries. */
  int size();

  /** Returns a value that changes whenever {@link #encodeBaseline} would write other bytes. */
  default Object baselineVersion() {
    return this;
  }

  /** Writes the large part of the state, which rarely changes during the life of the process. */
  default void encodeBaseline(Encoder to) {}

  void encode(Encoder to);

  /** Replaces this state with a saved one of the same process. */
  void decode(Decoder baseline, Decoder from);
}
