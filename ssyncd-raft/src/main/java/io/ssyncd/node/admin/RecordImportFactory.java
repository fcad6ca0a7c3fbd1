package io.ssyncd.node.admin;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.RecordImport;
import io.ssyncd.node.feed.LeaderFeeds;
import io.ssyncd.node.leader.LeaderPromotion;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.table.TableView;
import java.util.concurrent.CompletableFuture;

/**
 * Starts imports of external records, such as those of another cluster, while this member is the
 * leader. Thread-safe.
 */
public final class RecordImportFactory {
  private final String member;
  private final NodeLoop loop;
  private final LeaderPromotion promotion;
  private final ReplicatedLog raft;
  private final TableView table;

  public RecordImportFactory(
      String member,
      NodeLoop loop,
      LeaderPromotion promotion,
      ReplicatedLog raft,
      TableView table) {
    this.member = member;
    this.loop = loop;
    this.promotion = promotion;
    this.raft = raft;
    this.table = table;
  }

  /**
   * Starts an import; the future fails unless this member is the leader. See {@code
   * SyncNode.beginImport}.
   */
  public CompletableFuture<RecordImport> beginImportIfLeader(String name) {
    CompletableFuture<RecordImport> opened = new CompletableFuture<>();
    loop.execute(
        () -> {
          LeaderFeeds leading = promotion.leaderFeedsOfCurrentTerm();
          if (leading == null) {
            opened.completeExceptionally(new LogUnavailableException(explainWhyImportIsRefused()));
          } else {
            opened.complete(leading.beginRecordImport(name, table));
          }
        });
    return opened;
  }

  private String explainWhyImportIsRefused() {
    String leader = raft.status().leader();
    if (member.equals(leader)) {
      return member + " was just elected and has not caught up yet. Retry shortly.";
    }
    return member
        + " is not the leader. "
        + (leader == null
            ? "The cluster has no leader at the moment."
            : "The leader is " + leader + ".");
  }
}
