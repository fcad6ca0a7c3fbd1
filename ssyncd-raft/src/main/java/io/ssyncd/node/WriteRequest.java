package io.ssyncd.node;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * An operator's wish to have the table written here.
 *
 * @param kinds which sinks
 * @param scope this farm or table alone; null for all
 * @param dryRun report only
 * @param lastKnown without asking the cluster: what this node holds
 * @param force also into the Pound that this node ingests from
 */
public record WriteRequest(
    Set<Kind> kinds, @Nullable Scope scope, boolean dryRun, boolean lastKnown, boolean force) {
  public WriteRequest {
    kinds = Set.copyOf(kinds);
  }

  /**
   * Returns a request that writes the local replica without consulting the cluster.
   *
   * @param scope the only farm or table to write; null for all
   */
  public static WriteRequest ofLastKnown(Set<Kind> kinds, @Nullable Scope scope) {
    return new WriteRequest(
        kinds, scope, /* dryRun= */ false, /* lastKnown= */ true, /* force= */ false);
  }
}
