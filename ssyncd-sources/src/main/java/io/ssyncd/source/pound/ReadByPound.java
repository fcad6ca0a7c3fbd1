package io.ssyncd.source.pound;

import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Tells what a Pound has read: it reads its file once, when it starts, whatever becomes of the file
 * then. Knows what the file said since this daemon runs, and what is kept from before. Not
 * thread-safe.
 */
final class ReadByPound {
  /** So many texts of a file are remembered; each change of what matters makes one. */
  private static final int MAX_TEXTS = 8;

  /** Allows for a start script that writes the file and then becomes a Pound without a monitor. */
  private static final long START_SLACK_MS = 100;

  /**
   * A worker is forked after its monitor has read the file, so only the error of the start time is
   * allowed for. A file that changes within this slack is mistaken for the one that Pound has read.
   */
  private static final long FORK_SLACK_MS = 12;

  private final Optional<KeptFarm> kept;
  private final Deque<Text> texts = new ArrayDeque<>(); // the newest first

  /** Whether the file still says the newest of them. */
  private boolean current;

  private @Nullable Found last;

  /** What the file said from one time on, and was last seen to say at another. */
  private record Text(PoundFarm farm, Instant from, Instant seen) {
    boolean saidAt(long ms, long slackMs, boolean stillSo) {
      return from.toEpochMilli() <= ms + slackMs
          && (stillSo || ms + START_SLACK_MS <= seen.toEpochMilli());
    }
  }

  private record Found(PeerProcess monitor, PoundFarm farm) {}

  ReadByPound(Optional<KeptFarm> kept) {
    this.kept = kept;
  }

  /** The file says this now. */
  void seen(PoundFarm now) {
    Text before = texts.peekFirst();
    Instant at = Instant.now();
    boolean untouched =
        before != null
            && current
            && !now.changed().isAfter(before.seen())
            && before.farm().saysTheSameAs(now);
    if (untouched) {
      texts.removeFirst();
      texts.addFirst(new Text(now, before.from(), at));
      return;
    }
    if (texts.size() == MAX_TEXTS) {
      texts.removeLast();
    }
    // A link may lead to an older file now: that one was not here when it was last looked at.
    boolean older = before != null && now.changed().isBefore(before.seen());
    texts.addFirst(new Text(now, older ? before.seen() : now.changed(), at));
    current = true;
  }

  /** The file is gone, or cannot be understood: nobody knows what a Pound reads now. */
  void unseen() {
    current = false;
  }

  /** What that process has read; null if nobody knows. */
  @Nullable PoundFarm by(Peer peer) {
    if (peer.process().pid() == ProcessHandle.current().pid()) {
      return within(peer);
    }
    PeerProcess monitor = peer.process().monitor().orElse(null);
    Found before = last;
    if (before != null && before.monitor().equals(monitor)) {
      return before.farm();
    }
    PoundFarm found =
        monitor == null
            ? null
            : kept.flatMap(copy -> copy.of(monitor)).map(this::asSeen).orElse(null);
    if (found == null) {
      boolean forked = monitor != null && !monitor.equals(peer.process());
      found = said(peer.configuredAtMs(), forked ? FORK_SLACK_MS : START_SLACK_MS);
      if (found != null && monitor != null && kept.isPresent()) {
        kept.get().keep(monitor, found);
      }
    }
    last = found == null || monitor == null ? null : new Found(monitor, found);
    return found;
  }

  /** The same from its own file, whose name is the one to show, if it says so still. */
  private PoundFarm asSeen(PoundFarm copy) {
    return texts.stream().map(Text::farm).filter(copy::saysTheSameAs).findFirst().orElse(copy);
  }

  private @Nullable PoundFarm said(long ms, long slackMs) {
    boolean stillSo = current;
    for (Text text : texts) {
      if (text.saidAt(ms, slackMs, stillSo)) {
        return text.farm();
      }
      stillSo = false;
    }
    return null;
  }

  /**
   * A Pound within this process, as in the demo: nobody can tell when it read its file but by the
   * time that whoever wrote it has given it.
   */
  private @Nullable PoundFarm within(Peer peer) {
    Text now = current ? texts.peekFirst() : null;
    if (now == null) {
      return null;
    }
    long changedMs = now.farm().config().newestModification().toEpochMilli();
    return changedMs <= peer.configuredAtMs() + START_SLACK_MS ? now.farm() : null;
  }
}
