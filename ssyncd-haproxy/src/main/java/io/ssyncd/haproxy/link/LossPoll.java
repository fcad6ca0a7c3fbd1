package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.Varint;
import io.ssyncd.haproxy.reconcile.ClearedEntries;
import io.ssyncd.haproxy.reconcile.ClearedEntries.Loss;
import io.ssyncd.haproxy.reconcile.ClearedEntries.Vote;
import io.ssyncd.haproxy.share.ChangeProposer;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.log.concurrent.Pacer;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.io.ByteArrayOutputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks the other balancers once about all {@link ClearedEntries}, and carries out the decisions.
 * Runs on a thread of its own.
 *
 * <pre>
 * request:  2 | length | table's name | (length | key | ms since seen | ms since found)...
 * response: 2 | one index into {@link #VOTES} for each key, u8
 * </pre>
 *
 * <p>Any other response counts as no vote. Release 1.3.0 knows only the first three votes.
 */
public final class LossPoll implements Runnable {
  /** The first byte of a request and of its response. */
  public static final byte REQUEST_TYPE = 2;

  private static final List<Vote> VOTES =
      List.of(Vote.UNKNOWN, Vote.CLEARED, Vote.IN_USE, Vote.KEPT, Vote.ABSENT);
  private static final int MAX_KEY_BYTES_PER_REQUEST = 16 * 1024;
  private static final Duration TIMEOUT = Duration.ofSeconds(2);
  private static final Pacer PACER = new Pacer(3, Duration.ZERO, Duration.ofSeconds(10));

  /** The thread that responds also serves other requests. The next poll asks again. */
  private static final long LOCK_TIMEOUT_MS = 20;

  private static final Logger log = LoggerFactory.getLogger(LossPoll.class);

  private final MemberState member;
  private final ClearedEntries cleared;
  private final ChangeProposer proposer;

  /** The members that have failed to respond, and must not delay the rest of this poll. */
  private final Set<String> silent = new HashSet<>();

  /** Whether a deletion had no room in the proposer's queue. */
  private boolean refused;

  private LossPoll(MemberState member) {
    this.member = member;
    this.cleared = member.cleared;
    this.proposer = member.proposer;
  }

  /** Thread-safe. */
  static void startIfDue(MemberState member) {
    long nextMs = member.nextLossPollMs.get();
    if (member.cleared.size() > 0
        && member.proposer.hasReplica()
        && member.config.nowMs() >= nextMs
        && member.nextLossPollMs.compareAndSet(nextMs, Long.MAX_VALUE)) {
      member.runtime.start("ssyncd-haproxy-losses", new LossPoll(member));
    }
  }

  /**
   * Polls on the caller's thread, and returns false if a deletion must be repeated after a commit.
   */
  static boolean runNow(MemberState member) throws InterruptedException {
    LossPoll poll = new LossPoll(member);
    poll.pollAll();
    return !poll.refused;
  }

  @Override
  public void run() {
    long startMs = member.config.nowMs();
    try {
      pollAll();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      long nowMs = member.config.nowMs();
      member.nextLossPollMs.set(nowMs + PACER.pauseMillis(nowMs - startMs));
    }
  }

  private void pollAll() throws InterruptedException {
    for (Iterator<OpaqueKey> keys : cleared.keysByTable()) {
      while (keys.hasNext() && !refused) {
        pollNextKeys(keys);
      }
    }
  }

  private void pollNextKeys(Iterator<OpaqueKey> keysOfTable) throws InterruptedException {
    ByteBuffer request = ByteBuffer.allocate(2 * MAX_KEY_BYTES_PER_REQUEST).put(REQUEST_TYPE);
    // A deletion names the record's last use before the votes, so it fails after a new ban.
    Map<OpaqueKey, Long> lastUses = new LinkedHashMap<>();
    long nowMs = member.config.nowMs();
    while (keysOfTable.hasNext() && request.position() < MAX_KEY_BYTES_PER_REQUEST) {
      OpaqueKey key = keysOfTable.next();
      Loss loss = cleared.get(key);
      SessionRecord record = proposer.state().get(key);
      if (loss == null) {
        continue;
      }
      if (record == null && !proposer.hasPendingChange(key)) {
        // The other balancers may still need this one's vote for an entry that was never committed.
        if (nowMs >= loss.deadlineMs()) {
          cleared.forget(key);
        }
      } else if (loss.support() == ClearedEntries.Support.CONFIRMED) {
        apply(key, loss.usedMs() + LocalEntry.CLOCK_JITTER_MS, List.of());
      } else {
        if (lastUses.isEmpty()) {
          Varint.writeBytes(Bytes.utf8(key.scopeName()), request);
        }
        lastUses.put(key, record == null ? loss.usedMs() : record.usedMs());
        Varint.writeBytes(key.key(), request);
        Varint.write(Math.max(0, nowMs - loss.seenMs()), request);
        Varint.write(Math.max(0, nowMs - loss.foundMs()), request);
      }
    }
    PeerEndpoints peers = member.peers;
    if (lastUses.isEmpty() || peers == null) {
      return;
    }
    List<ByteBuffer> responses = new ArrayList<>();
    for (String other : new TreeSet<>(peers.otherBalancers())) {
      responses.add(
          ask(peers, other, Arrays.copyOf(request.array(), request.position()), lastUses.size()));
    }
    lastUses.forEach(
        (key, usedMs) -> apply(key, usedMs, responses.stream().map(LossPoll::readVote).toList()));
  }

  /** Returns the member's votes, or an empty buffer. */
  private ByteBuffer ask(PeerEndpoints peers, String other, byte[] request, int keys)
      throws InterruptedException {
    if (!peers.reachableBalancers().contains(other)) {
      byte[] votes = new byte[keys];
      Arrays.fill(votes, (byte) VOTES.indexOf(Vote.ABSENT));
      return ByteBuffer.wrap(votes);
    }
    try {
      byte[] response =
          silent.contains(other)
              ? new byte[0]
              : member.runtime.await(peers.request(other, request), TIMEOUT);
      if (response.length == 1 + keys && response[0] == REQUEST_TYPE) {
        return ByteBuffer.wrap(response, 1, keys);
      }
    } catch (ExecutionException | TimeoutException e) {
      log.debug("{} did not say which entries it has lost: {}", other, e.toString());
      silent.add(other);
    }
    return ByteBuffer.allocate(0);
  }

  private static Vote readVote(ByteBuffer response) {
    int index = response.hasRemaining() ? response.get() & 0xFF : VOTES.size();
    return index < VOTES.size() ? VOTES.get(index) : Vote.UNKNOWN;
  }

  private void apply(OpaqueKey key, long usedMs, List<Vote> votes) {
    Loss loss = cleared.get(key);
    if (loss == null) {
      return;
    }
    switch (cleared.decide(key, votes, member.config.nowMs())) {
      case WAIT -> {}
      case DELETE -> {
        proposer.discard(key, loss);
        // If the queue is full, the next poll retries.
        refused |= !proposer.remove(key, usedMs, /* evicted= */ false);
        if (!loss.absent() && proposer.state().get(key) == null) {
          member.onOutdated(key);
        }
      }
      case RESTORE -> restore(key, loss, LossLog.Outcome.IN_USE);
      case GIVE_UP -> restore(key, loss, LossLog.Outcome.UNCONFIRMED);
    }
  }

  private void restore(OpaqueKey key, Loss loss, LossLog.Outcome reason) {
    if (loss.absent()) {
      member.lossLog.count(key, reason);
      member.onOutdated(key);
    }
  }

  /**
   * Returns this balancer's votes, or an empty response to a malformed request.
   *
   * @param connection null while HAProxy is not connected
   * @param unreachable whether that has lasted longer than a reload
   */
  static byte[] respond(
      MemberState member,
      @Nullable PeerConnection connection,
      boolean unreachable,
      byte[] request) {
    boolean locked = false;
    try {
      locked =
          connection != null && connection.lock.tryLock(LOCK_TIMEOUT_MS, TimeUnit.MILLISECONDS);
      LocalTables tables = locked && connection != null ? connection.session.tables : null;
      return vote(
          member,
          tables != null && tables.isWritten() && !tables.isClosed() ? tables : null,
          unreachable,
          ByteBuffer.wrap(request).position(1));
    } catch (BufferUnderflowException | IllegalArgumentException e) {
      log.debug("This member cannot vote on lost entries ({}).", e.getClass().getName());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      if (locked && connection != null) {
        connection.lock.unlock();
      }
    }
    return new byte[0];
  }

  private static byte[] vote(
      MemberState member, @Nullable LocalTables tables, boolean unreachable, ByteBuffer request) {
    ByteArrayOutputStream response = new ByteArrayOutputStream();
    response.write(REQUEST_TYPE);
    long nowMs = member.config.nowMs();
    Scope scope = new Scope(Kind.HAPROXY, Varint.readBytes(request).latin1());
    while (request.hasRemaining()) {
      OpaqueKey key = new OpaqueKey(scope, Varint.readBytes(request));
      long seenMs = nowMs - Varint.read(request);
      long foundMs = nowMs - Varint.read(request);
      LocalEntry local = tables == null ? null : tables.get(key);
      Vote vote = unreachable ? Vote.ABSENT : Vote.UNKNOWN;
      if (member.cleared.confirms(key, nowMs)) {
        vote = Vote.CLEARED;
      } else if (tables != null && local != null && tables.checks.completedSinceMs() > foundMs) {
        vote = local.isLive() && local.entry().usedMs() > seenMs ? Vote.IN_USE : Vote.KEPT;
      } else if (tables != null && local != null) {
        tables.checks.requestCheckAfter(foundMs);
      }
      response.write(VOTES.indexOf(vote));
    }
    return response.toByteArray();
  }
}
