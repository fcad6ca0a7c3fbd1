package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The servers, the maps or the certificates of one HAProxy process. Not thread-safe. */
interface Subjects {
  /**
   * Judges records, writes the results to HAProxy, and reports them.
   *
   * @param keys those that may have changed, or null for all
   */
  void sync(Pass pass, Scope scope, @Nullable Set<String> keys)
      throws IOException, InterruptedException;

  /**
   * The result of the slow comparison of one scope.
   *
   * @param contradicted the entries in force whose values a local command has changed
   * @param interval the time until the next comparison, which grows with its cost
   */
  record Comparison(List<Applied> contradicted, Duration interval) {}

  Comparison compare(Pass pass, Scope scope) throws IOException, InterruptedException;

  /** Notices changes outside HAProxy. It is called every few seconds, and must be cheap. */
  default void onTick(Pass pass) {}

  /** Returns whether {@link #onTick} has work even if no overrides exist. */
  default boolean needsTick() {
    return false;
  }

  /** Returns the scope that a command changes. */
  Scope scopeOf(Pass pass, CliCommand command)
      throws IOException, InterruptedException, RefusedCommandException;

  /** Runs a command in HAProxy. If that accepts it, adds the records, and adopts them. */
  void run(Pass pass, Change change)
      throws IOException, InterruptedException, RefusedCommandException;
}
