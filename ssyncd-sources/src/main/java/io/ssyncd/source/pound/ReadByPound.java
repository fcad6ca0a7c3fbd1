package io.ssyncd.source.pound;

import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Determines which version of pound.cfg a running Pound has loaded. Pound reads the file only at
 * startup, so the file may have changed since. This class uses the versions seen since the daemon
 * started, and a cached copy from earlier runs. Not thread-safe.
 */
final class ReadByPound {
  /**
   * The maximum number of remembered versions of pound.cfg. Each relevant change to the file
   * creates a version.
   */
  private static final int MAX_TEXTS = 8;

  /**
   * Tolerance for a start script that writes pound.cfg and then executes Pound directly, without
   * Pound's monitor process.
   */
  private static final long START_SLACK_MS = 100;

  /**
   * Tolerance for the imprecise start time of a Pound worker, which is forked after its monitor
   * process has read pound.cfg. A change to the file within this time is mistaken for the version
   * that Pound loaded.
   */
  private static final long FORK_SLACK_MS = 12;

  private final Optional<KeptFarm> kept;
  private final Deque<Text> texts = new ArrayDeque<>(); // The versions are ordered newest first.

  /** Whether pound.cfg on disk still matches the newest remembered version. */
  private boolean current;

  private @Nullable Found last;

  /**
   * One version of pound.cfg, with the time it took effect and the time it was last seen on disk.
   */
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

  /** Records the current contents of pound.cfg. */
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
    // A symlink may now point to an older file. That version took effect no earlier than the
    // previous check.
    boolean older = before != null && now.changed().isBefore(before.seen());
    texts.addFirst(new Text(now, older ? before.seen() : now.changed(), at));
    current = true;
  }

  /**
   * Records that pound.cfg is missing or invalid, so the configuration of a Pound that starts now
   * is unknown.
   */
  void unseen() {
    current = false;
  }

  /** Returns the configuration that the given Pound process loaded, or null if it is unknown. */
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

  /**
   * Prefers the live configuration file over the cached copy when both are equal, so that messages
   * show the real path.
   */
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
   * Returns the configuration of a Pound simulator that runs inside this JVM, as in the demo, or
   * null if it is unknown. Only the file's modification time shows whether the simulator loaded the
   * current version.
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
