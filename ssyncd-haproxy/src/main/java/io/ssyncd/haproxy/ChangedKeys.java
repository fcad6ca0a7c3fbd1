package io.ssyncd.haproxy;

import io.ssyncd.node.NodeStatus;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.SessionKey;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The keys that the cluster has changed since the last write to HAProxy. Thread-safe. */
final class ChangedKeys {
  /** Beyond this many keys, the next write compares all entries instead. */
  private static final int MAX_KEYS = 262_144;

  /** Null if any key may have changed. */
  private @Nullable Set<OpaqueKey> keys;

  private long overflows;

  /** Adds the keys of an applied log entry. An empty list stands for all keys. */
  synchronized void onApplied(List<Mutation> mutations) {
    if (mutations.isEmpty()) {
      keys = null;
    }
    for (int i = 0; i < mutations.size() && keys != null; i++) {
      Mutation mutation = mutations.get(i);
      if (mutation instanceof Mutation.Put put) {
        add(put.session().key());
      } else if (mutation instanceof Mutation.Delete delete) {
        if (!delete.evicted()) {
          add(delete.key());
        }
      } else if (mutation.scope().kind() == Kind.HAPROXY) {
        keys = null;
      }
    }
  }

  static boolean namesOneKey(Mutation mutation) {
    return mutation instanceof Mutation.Put
        || mutation instanceof Mutation.Delete
        || mutation.scope().kind() != Kind.HAPROXY;
  }

  private void add(SessionKey key) {
    if (keys != null && key.kind() == Kind.HAPROXY) {
      keys.add((OpaqueKey) key);
      if (keys.size() > MAX_KEYS) {
        overflows++;
        keys = null;
      }
    }
  }

  /** Removes and returns the keys, or returns null if any key may have changed. */
  synchronized @Nullable Set<OpaqueKey> drain() {
    Set<OpaqueKey> drained = keys;
    keys = new HashSet<>();

    return drained;
  }

  synchronized boolean hasAtMost(int count) {
    return keys != null && keys.size() <= count;
  }

  /** Takes back the result of {@link #drain} after a failed write. */
  synchronized void restore(@Nullable Set<OpaqueKey> drained) {
    if (drained == null) {
      keys = null;
    } else {
      drained.forEach(this::add);
    }
  }

  synchronized NodeStatus.QueueStatus status() {
    int size = keys == null ? 0 : keys.size();
    return new NodeStatus.QueueStatus("haproxy writes", size, MAX_KEYS, overflows);
  }
}
