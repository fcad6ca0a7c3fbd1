package io.ssyncd.node.feed;

import io.ssyncd.node.RecordImport;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.ingest.FeedIntake;
import io.ssyncd.node.ingest.ImportIntake;
import io.ssyncd.node.ingest.Ingest;
import io.ssyncd.node.ingest.MergeIntake;
import io.ssyncd.node.ingest.TableLimits;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * All feeds during one term: their sinks are written kind after kind, in the configured order; a
 * sink that fails or is slow holds the kinds after its own for the deadline at most, and nobody of
 * its own kind. On the node's thread.
 */
public final class LeaderFeeds {
  private final List<Kind> order;
  private final Duration patience;
  private final Ingest ingest;
  private final MergeIntake merges;
  private final NodeLoop loop;
  private final Function<LocalFeed, LeaderFeed> appoint;
  private final SortedMap<Feed, LeaderFeed> feeds = new TreeMap<>();
  private int turn;

  /**
   * Of these feeds.
   *
   * @param order the kinds that are written, in this order; others are taken for written
   * @param patience how long a kind waits for those before
   * @param appoint makes a feed's part in the term
   */
  public LeaderFeeds(
      List<Kind> order,
      Duration patience,
      Ingest ingest,
      MergeIntake merges,
      NodeLoop loop,
      Function<LocalFeed, LeaderFeed> appoint,
      List<LocalFeed> feeds) {
    this.order = order;
    this.patience = patience;
    this.ingest = ingest;
    this.merges = merges;
    this.loop = loop;
    this.appoint = appoint;
    feeds.forEach(this::add);
  }

  /** A feed became live. */
  public void add(LocalFeed local) {
    if (local.isOpen()) {
      LeaderFeed feed = appoint.apply(local);
      feeds.put(local.feed(), feed);
      if (!order.contains(local.feed().kind())) {
        feed.skipWrite();
      }
    }
  }

  /** A feed is live no longer. */
  public void remove(Feed feed) {
    LeaderFeed gone = feeds.remove(feed);
    if (gone != null) {
      var unused = gone.stop();
    }
  }

  /** Begins the writes whose turn has come. */
  public void writeWhatIsDue() {
    while (turn < order.size() && triedAll(order.get(turn))) {
      turn++;
    }
    for (LeaderFeed feed : feeds.values()) {
      if (feed.phase() == LeaderFeed.Phase.WAITING && order.indexOf(feed.feed().kind()) <= turn) {
        feed.write();
      }
    }
  }

  private boolean triedAll(Kind kind) {
    return feeds.values().stream()
        .filter(feed -> feed.feed().kind() == kind)
        .allMatch(feed -> feed.tried(patience));
  }

  /** Whether every sink was written in this term. */
  public boolean allWritten() {
    return feeds.values().stream().allMatch(LeaderFeed::written);
  }

  /** Returns how many records the last writes refused or read back with another value. */
  public long countNotRestored() {
    return feeds.values().stream().mapToLong(LeaderFeed::countNotRestored).sum();
  }

  /** Whether any source speaks. */
  public boolean anyIngesting() {
    return feeds.values().stream().anyMatch(feed -> feed.phase() == LeaderFeed.Phase.INGESTING);
  }

  /** Lets the sources of written sinks speak, or silences all. */
  public void ingest(boolean wanted) {
    for (LeaderFeed feed : feeds.values()) {
      if (wanted) {
        feed.start();
      } else {
        feed.pause();
      }
    }
  }

  /** The intake of this feed has room again. */
  public void resync(FeedIntake intake) {
    for (LeaderFeed feed : feeds.values()) {
      if (feed.intake().equals(intake)) {
        feed.resync();
      }
    }
  }

  /** Asks again for what the table's limits refused, of kinds that have room by now. */
  public void resyncRefused(TableLimits limits) {
    for (LeaderFeed feed : feeds.values()) {
      if (limits.relieved(feed.feed().kind()) && feed.intake().takeRefused()) {
        feed.resync();
      }
    }
  }

  /** A way into the log for what does not come from a source of this host; ends with the term. */
  public RecordImport open(String name, TableView table) {
    return new ImportIntake(name, table, ingest);
  }

  /**
   * Commits the records that a member collected in standby mode, as far as they are newer than the
   * cluster's, and then writes them into this host's sinks.
   *
   * @return false if the sender must retry
   */
  public CompletableFuture<Boolean> merge(List<SessionRecord> records) {
    boolean full =
        feeds.values().stream()
            .filter(feed -> feed.merged().isFull())
            .anyMatch(
                feed -> records.stream().anyMatch(each -> feed.feed().covers(each.key().scope())));
    if (full) {
      return CompletableFuture.completedFuture(false);
    }
    return merges
        .merge(records)
        .thenApplyAsync(
            committed -> {
              if (committed) {
                feeds.values().stream()
                    .filter(feed -> order.contains(feed.feed().kind()))
                    .forEach(feed -> feed.merged().add(records));
              }
              return committed;
            },
            loop);
  }

  /** Done when all that the sources have said is committed. */
  public CompletableFuture<Void> committed() {
    return CompletableFuture.allOf(
        feeds.values().stream()
            .map(feed -> ingest.drained(feed.intake()))
            .toArray(CompletableFuture[]::new));
  }

  /**
   * Silences the sources and calls off the writes.
   *
   * @return done when no sink is written any more
   */
  public CompletableFuture<Void> end() {
    ingest.end();
    CompletableFuture<?>[] stopped =
        feeds.values().stream().map(LeaderFeed::stop).toArray(CompletableFuture[]::new);
    feeds.clear();
    return CompletableFuture.allOf(stopped);
  }
}
