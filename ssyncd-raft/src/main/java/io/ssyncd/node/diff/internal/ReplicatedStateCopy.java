package io.ssyncd.node.diff.internal;

import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.state.ScopeBuckets;
import io.ssyncd.table.state.TableCopy;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A copy of the replicated state at one log index, used to compare members. Not thread-safe. */
final class ReplicatedStateCopy {
  private final TableCopy copy;
  private final String metadata;
  private @Nullable Scope cachedScope;
  private @Nullable ScopeBuckets cachedBuckets;

  /**
   * @param metadata a text that describes the parts of the replicated state that are not records,
   *     such as which farms are started
   */
  ReplicatedStateCopy(TableCopy copy, String metadata) {
    this.copy = copy;
    this.metadata = metadata;
  }

  long logIndex() {
    return copy.index();
  }

  String replicationMetadata() {
    return metadata;
  }

  List<Scope> scopes() {
    return List.copyOf(copy.records().keySet());
  }

  List<SessionRecord> records(Scope scope) {
    return copy.records().getOrDefault(scope, List.of());
  }

  /** Returns the hash buckets of a farm, table or map. The last result is cached. */
  ScopeBuckets hashBuckets(Scope scope, int bucketCount) {
    ScopeBuckets known = cachedBuckets;
    if (known == null || !scope.equals(cachedScope) || known.count() != bucketCount) {
      known = ScopeBuckets.of(scope, records(scope), bucketCount);
      cachedBuckets = known;
      cachedScope = scope;
    }
    return known;
  }
}
