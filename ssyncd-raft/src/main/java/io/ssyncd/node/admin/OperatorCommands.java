package io.ssyncd.node.admin;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.entry.Entry.Operation;
import io.ssyncd.node.diff.internal.TableDiffs;
import io.ssyncd.node.history.Histories;
import io.ssyncd.node.internal.RecordImport;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The operators' commands, which {@code SyncNode} documents. Thread-safe. */
public interface OperatorCommands {
  WriteCommandExecutor writer();

  ReplicatedStateBackupAndRestore backups();

  /**
   * Validates an operator's command and commits it to the Raft log; see {@code SyncNode.execute}.
   */
  CompletableFuture<Void> execute(Operation operation);

  /**
   * Deletes records from the replicated state, and returns the number removed from each local
   * table; see {@code SyncNode.clear}.
   */
  CompletableFuture<SortedMap<Scope, Integer>> clear(Kind kind, @Nullable Scope scope);

  PurgeCoordinator purges();

  DeletionKeeper deletions();

  TableDiffs diffs();

  Histories histories();

  /**
   * Starts an import; the future fails unless this member is the leader. See {@code
   * SyncNode.beginImport}.
   */
  CompletableFuture<RecordImport> beginImportIfLeader(String name);

  SortedMap<Scope, Integer> resetOverrides(Predicate<SessionRecord> filter, boolean dryRun)
      throws LogUnavailableException, InterruptedException;
}
