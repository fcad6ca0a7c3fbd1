package io.ssyncd.haproxy.override;

import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The overrides that must be evaluated again, so that one change costs little. Thread-safe. */
final class OutdatedKeys {
  /** Beyond this, the whole scope is evaluated, which costs about as much. */
  private static final int MAX_KEYS = 200_000;

  /** An empty set stands for the whole scope. */
  private final Map<Scope, Set<String>> keys = new LinkedHashMap<>();

  private boolean all = true;

  /** A hashed key does not show the key of its entry. */
  void add(OpaqueKey key) {
    if (OverrideRecord.isHashed(key)) {
      add(key.scope());
    } else {
      add(key.scope(), key.key().latin1());
    }
  }

  synchronized void add(Scope scope, String key) {
    Set<String> its = keys.get(scope);
    if (its == null) {
      keys.put(scope, new LinkedHashSet<>(Set.of(key)));
    } else if (!its.isEmpty() && its.add(key) && its.size() > MAX_KEYS) {
      add(scope);
    }
  }

  synchronized void add(Scope scope) {
    keys.put(scope, Set.of());
  }

  synchronized void addAll() {
    all = true;
  }

  /** Returns whether {@link #drain} may have a result. */
  synchronized boolean hasAnyBut(@Nullable Scope kept) {
    return all || keys.keySet().stream().anyMatch(scope -> !scope.equals(kept));
  }

  /**
   * Removes and returns the keys. An empty set stands for the whole scope.
   *
   * @param scopes supplies all scopes
   * @param kept a scope whose keys stay
   */
  Map<Scope, Set<String>> drain(Supplier<Set<Scope>> scopes, @Nullable Scope kept) {
    if (takeAll()) {
      scopes.get().forEach(this::add);
    }
    synchronized (this) {
      Map<Scope, Set<String>> drained = new LinkedHashMap<>(keys);
      drained.remove(kept);
      keys.keySet().removeAll(drained.keySet());
      return drained;
    }
  }

  private synchronized boolean takeAll() {
    boolean taken = all;
    all = false;
    return taken;
  }
}
