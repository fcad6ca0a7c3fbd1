package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.session.Kind;
import io.ssyncd.session.SessionKey;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Selects the changes that a {@code ssyncdctl watch} client receives. An empty criterion matches
 * everything.
 *
 * @param kind the record kind, such as http
 * @param scope the name of a farm, table or map
 * @param who a session key or client address
 * @param operations any of put, delete, clear and restored
 */
record ChangeFilter(
    Optional<Kind> kind, Optional<String> scope, Optional<Needle> who, Set<String> operations) {
  private static final Set<String> OPERATIONS = Set.of("put", "delete", "clear", "restored");

  /** The filter that matches every change. */
  static final ChangeFilter ALL =
      new ChangeFilter(Optional.empty(), Optional.empty(), Optional.empty(), Set.of());

  /**
   * Builds a filter from the request fields {@code kind}, {@code scope}, {@code who} and {@code
   * ops}.
   *
   * @param masked prevents unauthorized clients from searching secret keys
   */
  static ChangeFilter of(ObjectNode request, Masked masked) {
    Set<String> operations = new TreeSet<>();
    request.path("ops").forEach(word -> operations.add(operation(word.asText())));
    return new ChangeFilter(
        request.hasNonNull("kind")
            ? Optional.of(masked.json().kinds().kind(request))
            : Optional.empty(),
        request.hasNonNull("scope")
            ? Optional.of(request.path("scope").asText())
            : Optional.empty(),
        request.hasNonNull("who")
            ? Optional.of(Needle.of(request.path("who").asText(), masked))
            : Optional.empty(),
        operations);
  }

  private static String operation(String word) {
    if (!OPERATIONS.contains(word)) {
      throw new IllegalArgumentException(
          "the change type must be put, delete, clear or restored, not " + Shown.text(word));
    }
    return word;
  }

  /** Returns whether a change to a single record matches this filter. */
  boolean wants(String operation, SessionKey key) {
    return wantsOperation(operation)
        && wantsScope(key.kind(), key.scopeName())
        && (who.isEmpty() || who.get().matches(key));
  }

  /**
   * Returns whether a bulk change, such as a clear, matches this filter. The key or address
   * criterion is ignored.
   *
   * @param name the affected farm or table, or null if all records of the kind are affected
   */
  boolean wants(String operation, Kind itsKind, @Nullable String name) {
    return wantsOperation(operation) && wantsScope(itsKind, name);
  }

  /**
   * Returns whether a change that affects all records, such as a snapshot restore, matches this
   * filter.
   */
  boolean wants(String operation) {
    return wantsOperation(operation);
  }

  private boolean wantsOperation(String operation) {
    return operations.isEmpty() || operations.contains(operation);
  }

  private boolean wantsScope(Kind itsKind, @Nullable String name) {
    return (kind.isEmpty() || kind.get() == itsKind)
        && (scope.isEmpty() || name == null || scope.get().equals(name));
  }
}
