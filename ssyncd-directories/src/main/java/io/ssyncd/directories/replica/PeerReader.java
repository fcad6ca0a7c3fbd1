package io.ssyncd.directories.replica;

import io.ssyncd.directories.DirectoryNetwork;
import io.ssyncd.directories.DirectoryStatus;
import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.index.DirectoryIndex.Cursor;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.index.PendingTable.Offer;
import io.ssyncd.directories.merge.TopRules.Top;
import io.ssyncd.directories.replica.StopException.Cause;
import java.io.IOException;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads one peer's rows in order. One thread calls {@link #poll}; the other methods are
 * thread-safe.
 */
final class PeerReader {
  private static final Logger log = LoggerFactory.getLogger(PeerReader.class);

  private static final long LONG_POLL_MS = 5_000;

  /** Applies while the peer has unpublished changes, or reads its tree for the first time. */
  private static final long SHORT_POLL_MS = 500;

  private static final long MIN_RETRY_MS = 250;
  private static final long MAX_RETRY_MS = 1_000;

  final String peer;
  private final Store store;
  private final Receiver receiver;
  private final TopDirectory top;
  private final DirectoryNetwork network;

  /**
   * The peer has this member's tombstones up to this sequence number. All rows that it had before
   * are processed, so it can no longer offer the deleted entries.
   */
  volatile long tombstonesAcknowledged;

  private volatile Progress progress = new Progress(false, "", 0, 0, Long.MAX_VALUE, -1, false);

  /**
   * @param contacted whether any poll has ended
   * @param behindSince the time of the oldest unprocessed change, or {@code Long.MAX_VALUE}
   * @param completeForRefill the {@link Store#refills} after which all rows were read, or -1
   */
  private record Progress(
      boolean contacted,
      String error,
      long failingSince,
      long toFetch,
      long behindSince,
      long completeForRefill,
      boolean settingsDiffer) {}

  PeerReader(
      String peer, Store store, Receiver receiver, TopDirectory top, DirectoryNetwork network) {
    this.top = top;
    this.peer = peer;
    this.store = store;
    this.receiver = receiver;
    this.network = network;
  }

  void poll() {
    long refills = store.refills();
    Cursor cursor = store.locked(() -> store.index.cursor(peer));
    long ownWriter = store.locked(() -> store.index.get(Variable.FORGOT) == 0 ? store.writer : 0);
    Progress before = progress;
    long waitMs =
        !isConnected()
            ? 0
            : hasReadEverything() && before.behindSince == Long.MAX_VALUE
                ? Math.min(
                    LONG_POLL_MS, Math.max(SHORT_POLL_MS, store.config.maxLag().toMillis() / 2))
                : SHORT_POLL_MS;
    Feed.Page page;
    try {
      Feed.Response response =
          network.request(
              peer,
              Feed.pollRequest(store, cursor, waitMs, ownWriter),
              Protocol.TIMEOUT.dividedBy(2),
              Feed.Response::readFrom);
      page = response.page();
      Top theirs = response.top();
      if (theirs != null) {
        top.follow(peer, theirs);
      }
    } catch (IOException e) {
      store.requireRunning();
      boolean first = before.error.isEmpty();
      log.debug("Directory {}: cannot read the changes of {}.", store.config.name(), peer, e);
      progress =
          new Progress(
              true,
              RawPaths.display(RawPaths.fromText(String.valueOf(e.getMessage()))),
              first ? Store.now() : before.failingSince,
              0,
              Long.MAX_VALUE,
              -1,
              false);
      Signal.pause(Store.now() - progress.failingSince < 30_000 ? MIN_RETRY_MS : MAX_RETRY_MS);
      return;
    }
    if (page.mustRejoin()) {
      throw new StopException(
          Cause.REJOIN, "this member has missed deletions that " + peer + " no longer remembers");
    }
    Feed.Trailer trailer = page.trailer();
    long unpublishedSince =
        trailer.unpublishedMs() < SHORT_POLL_MS
            ? Long.MAX_VALUE
            : Store.now() - trailer.unpublishedMs();
    boolean differ = page.settings() != store.settingsHash();
    long since = Store.now() - Math.min(page.ageMs(), Store.now());
    if (page.next().writer() != cursor.writer()) {
      store.runLocked(() -> store.index.pending.removePeer(peer));
    }
    boolean more = page.remaining() > 0;
    if (more) {
      store.partlyReadPeers.add(peer);
    }
    boolean incomplete = trailer.incomplete();
    if (incomplete) {
      store.incompleteRelays.add(peer);
    }
    if (!page.rows().isEmpty()) {
      progress =
          new Progress(
              true,
              "",
              0,
              page.remaining() + page.rows().size(),
              Math.min(since, unpublishedSince),
              before.completeForRefill,
              differ);
      receiver.receive(
          peer,
          page.rows().stream()
              .map(row -> new Offer(peer, row.sequence(), row.path(), row.version(), since, 0))
              .toList());
    }
    // A crash may lose the cursor. Reading the same rows again changes nothing.
    store.runLocked(
        () -> {
          if (store.refills() == refills && !page.next().equals(cursor)) {
            store.index.setCursor(peer, page.next());
          }
        });
    if (!incomplete) {
      store.incompleteRelays.remove(peer);
    }
    if (!more) {
      store.partlyReadPeers.remove(peer);
      tombstonesAcknowledged =
          trailer.installed().writer() == store.writer ? trailer.installed().sequence() : 0;
    }
    progress =
        new Progress(
            true,
            "",
            0,
            page.remaining(),
            more ? Math.min(since, unpublishedSince) : unpublishedSince,
            more || page.firstScan() ? -1 : refills,
            differ);
  }

  boolean wasContacted() {
    return progress.contacted;
  }

  boolean isConnected() {
    Progress now = progress;
    return now.contacted && now.error.isEmpty();
  }

  /** Returns whether the peer has indexed its tree, and this member has read all of those rows. */
  boolean hasReadEverything() {
    return progress.completeForRefill == store.refills();
  }

  boolean isCaughtUp() {
    return hasReadEverything() && progress.toFetch == 0;
  }

  long behindSince() {
    return progress.behindSince;
  }

  DirectoryStatus.Peer status() {
    Progress now = progress;
    Duration failingFor =
        Duration.ofMillis(now.error.isEmpty() ? 0 : Store.now() - now.failingSince);
    return new DirectoryStatus.Peer(peer, now.error, failingFor, now.toFetch, now.settingsDiffer);
  }
}
