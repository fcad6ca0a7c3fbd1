package io.ssyncd.haproxy.active;

import io.ssyncd.haproxy.peers.Varint;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Tracks how current this member's copies of the other balancers' shares are, and serves them to
 * the {@link ShareRecovery} of other members. A copy is offered to its owner, and to everyone once
 * the owner has stopped sending. Guarded by the {@link CounterStore}'s monitor.
 *
 * <pre>
 * list request:  empty
 * list response: purge index i64 | confirms u8 | n | offer[n]
 * offer:         length | owner | 1 + age of the confirmation in ms, or 0 | revision
 * page request:  length | owner | transfer | page
 * page response: purge index i64 | last u8 | entries, as in {@link CounterCodec}
 * </pre>
 *
 * <p>With {@code confirms}, the responding member states that it has sent all of its own keys. A
 * page response with the index {@link Purges#UNSETTLED} is a refusal.
 */
final class ShareCopies {
  /** The time of a confirmation that never happened. */
  static final long NEVER = 0;

  static final int MAX_OFFERS = 256;

  /** An owner that has missed three heartbeats has stopped sending. */
  private static final long SILENCE_MS = 3000;

  /** An open cursor retains a snapshot of the shares. */
  private static final long CURSOR_TIMEOUT_MS = 10_000;

  /** How far this member has executed the purges and clears of the log. Thread-safe. */
  interface Purges {
    long UNSETTLED = -1;

    /** Returns the log index of the last one, or {@link #UNSETTLED} while one has yet to run. */
    long settledIndex();

    /** Returns whether the key is purged, but its erasure has failed or has yet to run. */
    boolean isBeingErased(OpaqueKey key);

    static Purges of(ProposalChannel channel) {
      return new Purges() {
        @Override
        public long settledIndex() {
          long executed = channel.basis();
          long last = channel.state().lastDeletionIndex();
          // Without a quorum, a restarted member has not applied all that it has executed.
          return executed < last ? UNSETTLED : channel.isCaughtUp() ? last : executed;
        }

        @Override
        public boolean isBeingErased(OpaqueKey key) {
          return channel.isBeingErased(key);
        }
      };
    }
  }

  /**
   * A copy that another member can supply.
   *
   * @param confirmedMs when the owner last stated that the copy was complete, or {@link #NEVER}
   * @param revision changes with the copy's contents
   */
  record Offer(long confirmedMs, long revision) {}

  private static final class Copy {
    long receivedMs = NEVER;
    long confirmedMs = NEVER;
    long revision;
  }

  /** One member's position in a transfer. It keeps the last page's keys, to repeat that page. */
  private static final class Cursor {
    final long transfer;
    final Deque<Iterator<OpaqueKey>> remaining = new ArrayDeque<>();
    List<OpaqueKey> keysOfPage = List.of();
    long page = -1;
    long usedMs;

    Cursor(long transfer, List<CounterShare> shares) {
      this.transfer = transfer;
      shares.forEach(share -> remaining.add(share.keys()));
    }

    boolean hasNext() {
      while (!remaining.isEmpty() && !remaining.element().hasNext()) {
        remaining.remove();
      }
      return !remaining.isEmpty();
    }
  }

  private final HaproxyConfig config;
  private final CounterStore store;
  private final CounterCodec codec;
  private final Map<String, Copy> byOwner = new HashMap<>();
  private final Map<String, Cursor> cursors = new HashMap<>();
  private volatile @Nullable Purges purges;

  ShareCopies(HaproxyConfig config, CounterStore store, CounterCodec codec) {
    this.config = config;
    this.store = store;
    this.codec = codec;
  }

  void setPurges(Purges newPurges) {
    purges = newPurges;
  }

  long purgeIndex() {
    Purges current = purges;
    return current == null ? Purges.UNSETTLED : current.settledIndex();
  }

  private Copy copy(String owner) {
    return byOwner.computeIfAbsent(owner, absent -> new Copy());
  }

  /** Records a request in which the owner has announced its tables. */
  void onReceived(String owner) {
    copy(owner).receivedMs = config.nowMs();
    onChanged(owner);
  }

  void onChanged(String owner) {
    copy(owner).revision++;
  }

  void onConfirmed(String owner, long timeMs) {
    copy(owner).confirmedMs = Math.max(timeMs, confirmedMs(owner));
  }

  void onRestart(String member) {
    cursors.remove(member);
  }

  long confirmedMs(String owner) {
    Copy copy = byOwner.get(owner);
    return copy == null ? NEVER : copy.confirmedMs;
  }

  boolean isSending(String owner) {
    Copy copy = byOwner.get(owner);
    return copy != null && config.nowMs() - copy.receivedMs < SILENCE_MS;
  }

  /** Closes abandoned cursors, and returns the owners that have left the cluster. */
  Set<String> sweep(Set<String> balancers) {
    cursors.values().removeIf(cursor -> config.nowMs() - cursor.usedMs > CURSOR_TIMEOUT_MS);
    return byOwner.keySet().stream()
        .filter(owner -> !balancers.contains(owner) && !isSending(owner))
        .collect(Collectors.toSet());
  }

  /**
   * Returns the header, followed by the response to a list request or a page request.
   *
   * @param confirms whether the member has all of this balancer's keys
   */
  byte[] respond(String member, ByteBuffer request, byte[] header, boolean confirms) {
    return request.hasRemaining() ? page(member, request, header) : list(member, header, confirms);
  }

  private byte[] list(String member, byte[] header, boolean confirms) {
    Map<String, Copy> offered = new TreeMap<>();
    Copy own = byOwner.get(member);
    if (own != null && (own.confirmedMs != NEVER || store.hasEntriesOf(member))) {
      offered.put(member, own);
    }
    byOwner.forEach(
        (owner, copy) -> {
          if (offered.size() < MAX_OFFERS && !isSending(owner) && store.hasEntriesOf(owner)) {
            offered.put(owner, copy);
          }
        });
    int size = offered.keySet().stream().mapToInt(owner -> 3 * owner.length() + 32).sum();
    ByteBuffer to = ByteBuffer.allocate(header.length + 32 + size);
    to.put(header).putLong(purgeIndex()).put((byte) (confirms ? 1 : 0));
    Varint.write(offered.size(), to);
    offered.forEach(
        (owner, copy) -> {
          Varint.writeBytes(Bytes.utf8(owner), to);
          long ageMs = Math.max(0, config.nowMs() - copy.confirmedMs);
          Varint.write(copy.confirmedMs == NEVER ? 0 : 1 + ageMs, to);
          Varint.write(copy.revision, to);
        });
    return Bytes.of(to.array(), 0, to.position()).toArray();
  }

  /** Reads the offers of a list response, by owner. */
  static Map<String, Offer> readOffers(ByteBuffer from, long nowMs) {
    Map<String, Offer> offers = new TreeMap<>();
    for (int left = Varint.read(from, 0, MAX_OFFERS, "the number of offers"); left > 0; left--) {
      String owner = readOwner(from);
      long age = Varint.read(from);
      offers.put(owner, new Offer(age == 0 ? NEVER : nowMs - (age - 1), Varint.read(from)));
    }
    return offers;
  }

  private static String readOwner(ByteBuffer from) {
    return new String(Varint.readBytes(from).toArray(), StandardCharsets.UTF_8);
  }

  static byte[] pageRequest(byte[] header, String owner, long transfer, long page) {
    ByteBuffer to = ByteBuffer.allocate(header.length + 3 * owner.length() + 32).put(header);
    Varint.writeBytes(Bytes.utf8(owner), to);
    Varint.write(transfer, to);
    Varint.write(page, to);
    return Bytes.of(to.array(), 0, to.position()).toArray();
  }

  private byte[] page(String member, ByteBuffer request, byte[] header) {
    List<CounterShare> shares = store.shares(readOwner(request)::equals);
    long transfer = Varint.read(request);
    long page = Varint.read(request);
    Cursor open = cursors.get(member);
    if (page == 0 && (open == null || transfer > open.transfer)) {
      cursors.put(member, new Cursor(transfer, shares));
    }
    Cursor cursor = cursors.get(member);
    Purges progress = purges;
    ByteBuffer start = ByteBuffer.allocate(header.length + Long.BYTES + 1).put(header);
    if (progress == null
        || cursor == null
        || cursor.transfer != transfer
        || (page != cursor.page && page != cursor.page + 1)) {
      return start.putLong(Purges.UNSETTLED).array();
    }
    // A repeated page has the same keys, so it does not matter which response arrives.
    boolean repeats = page == cursor.page;
    Iterator<OpaqueKey> repeated = cursor.keysOfPage.iterator();
    CounterCodec.KeySource keys =
        () -> {
          while (repeats ? repeated.hasNext() : cursor.hasNext()) {
            OpaqueKey key = (repeats ? repeated : cursor.remaining.element()).next();
            if (!progress.isBeingErased(key)) {
              return key;
            }
          }
          return null;
        };
    List<OpaqueKey> encoded = new ArrayList<>();
    byte[] response =
        codec.encode(
            start.putLong(progress.settledIndex()).array(),
            shares,
            keys,
            repeats ? Integer.MAX_VALUE : CounterCodec.MAX_ENTRY_BYTES,
            config.nowMs(),
            encoded);
    response[start.position()] = (byte) (cursor.hasNext() ? 0 : 1);
    cursor.keysOfPage = encoded;
    cursor.page = page;
    cursor.usedMs = config.nowMs();
    return response;
  }
}
