package io.ssyncd.haproxy.active;

import static io.ssyncd.haproxy.active.CounterStore.SELF;
import static io.ssyncd.haproxy.active.ShareCopies.NEVER;

import io.ssyncd.haproxy.active.ShareCopies.Offer;
import io.ssyncd.haproxy.active.ShareCopies.Purges;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.runtime.MemberRuntime;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the shares that their owners cannot supply from the other members' {@link ShareCopies}:
 * those of balancers that are down or removed, and this balancer's own after a reboot. Does no I/O.
 * Guarded by the {@link CounterStore}'s monitor.
 *
 * <ol>
 *   <li><b>A share belongs to a member's name, and a fetched entry is merged by the higher
 *       value.</b> No repetition, reboot or reuse of a name can therefore count a request twice.
 *   <li><b>A copy is fetched only if its owner has confirmed it later than the local one</b>, or
 *       has never confirmed the local one.
 *   <li><b>A page is stored only if both members have executed the same purges and clears.</b> A
 *       later one then finds the page's entries, and an earlier one has removed them at the source.
 *   <li><b>The own share is fetched unless HAProxy has provably kept its tables since the share's
 *       last confirmation.</b> Such tables lack only what was cleared or evicted. Until that is
 *       settled, this balancer's keys would overwrite the copy, so they are held back.
 * </ol>
 */
final class ShareRecovery {
  /** The members receive their confirmations at different times, up to a heartbeat apart. */
  private static final long TOLERANCE_MS = 2500;

  /** Without progress for this long, a transfer ends, and the own keys are sent regardless. */
  private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** If the admin socket does not give HAProxy's age in this time, the process counts as new. */
  private static final long UPTIME_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** Another balancer, as a source of copies. */
  private static final class Source {
    /** By owner, with {@link CounterStore#SELF} for this balancer. Null until it has responded. */
    @Nullable Map<String, Offer> offers;

    /** The revisions that were fetched, by owner. */
    final Map<String, Long> fetched = new HashMap<>();

    /** False for release 1.3.0, which responds with only its incarnation. */
    boolean servesCopies;

    /** Whether it is known to have nothing that this balancer's own shares need. */
    boolean ownSettled;

    long purgeIndex;
    @Nullable Transfer transfer;
    boolean requestInFlight;
    long listDueNanos;
    long notBeforeNanos;
    long heldSinceNanos;
  }

  private static final class Transfer {
    final long id;
    final String owner;
    final Offer offer;

    /** The current page's entries of the own share that HAProxy has yet to get. */
    final Deque<StickEntry> unwritten = new ArrayDeque<>();

    long page;
    boolean isLastPage;
    long purgeIndex;
    long progressNanos;

    Transfer(long id, String owner, Offer offer, long nowNanos) {
      this.id = id;
      this.owner = owner;
      this.offer = offer;
      this.progressNanos = nowNanos;
    }
  }

  /** A request in flight. It asks for a page if it has a transfer, and otherwise for the list. */
  static final class Request {
    final byte[] bytes;
    private final @Nullable Transfer transfer;

    /** Ages count from here, so that passing an entry on never prolongs its life. */
    private final long sentMs;

    private Request(byte[] bytes, @Nullable Transfer transfer, long sentMs) {
      this.bytes = bytes;
      this.transfer = transfer;
      this.sentMs = sentMs;
    }

    boolean isForPage() {
      return transfer != null;
    }
  }

  private final MemberRuntime runtime;
  private final HaproxyConfig config;
  private final CounterStore store;
  private final ShareCopies copies;
  private final Runnable schedulePoll;
  private final Map<String, Source> sources = new TreeMap<>();

  /** This member's name, or null until it is known. */
  private @Nullable String self;

  private long transfers;

  /** Whether the first HAProxy process has shown its entries, and can take recovered ones. */
  private boolean haproxyRead;

  private boolean startedEmpty;

  /** Since when HAProxy has kept its tables, or {@link ShareCopies#NEVER} if that is unknown. */
  private long tablesKeptSinceMs = NEVER;

  /** The confirmation of the newest copy that the own shares include. */
  private long ownConfirmedMs = NEVER;

  private boolean ownRecovered;
  private long ownProgressNanos;

  /**
   * @param schedulePoll called when a request may have become due; must not block
   */
  ShareRecovery(
      MemberRuntime runtime,
      HaproxyConfig config,
      CounterStore store,
      ShareCopies copies,
      Runnable schedulePoll) {
    this.runtime = runtime;
    this.config = config;
    this.store = store;
    this.copies = copies;
    this.schedulePoll = schedulePoll;
    this.ownProgressNanos = runtime.nanoTime();
  }

  void setMember(String name) {
    self = name;
  }

  private Source source(String member) {
    return sources.computeIfAbsent(
        member,
        absent -> {
          Source source = new Source();
          source.listDueNanos = runtime.nanoTime();
          source.notBeforeNanos = source.listDueNanos;
          source.heldSinceNanos = source.listDueNanos;
          return source;
        });
  }

  void onRestart(String member) {
    Source source = source(member);
    source.offers = null;
    source.transfer = null;
    source.fetched.clear();
    source.listDueNanos = runtime.nanoTime();
  }

  /** Forgets the offers of the members that cannot be reached. */
  void retainSources(Set<String> reachable) {
    sources.forEach(
        (member, source) -> {
          if (!reachable.contains(member)) {
            source.offers = null;
            source.transfer = null;
            source.heldSinceNanos = runtime.nanoTime();
          }
        });
  }

  /** Reports since when HAProxy is known to have kept its tables. Only the first call counts. */
  void onTablesKeptSince(long timeMs) {
    if (tablesKeptSinceMs == NEVER) {
      tablesKeptSinceMs = timeMs;
      schedulePoll.run();
    }
  }

  /** Call when an HAProxy process has shown its entries. Only the first process counts. */
  void onHaproxyRead(boolean empty) {
    if (!haproxyRead) {
      haproxyRead = true;
      startedEmpty = empty;
      ownProgressNanos = runtime.nanoTime();
      schedulePoll.run();
    }
  }

  /** Declares that the own shares need nothing from any copy. */
  void onOwnSharesComplete() {
    ownConfirmedMs = Long.MAX_VALUE;
    ownRecovered = true;
  }

  /** Returns whether this balancer's keys must not be sent yet, because of rule 4. */
  boolean holdsKeysFor(String member) {
    Source source = source(member);
    long now = runtime.nanoTime();
    if (!source.ownSettled && !store.hasEntriesOf(SELF)) {
      source.heldSinceNanos = now;
    }
    return !source.ownSettled
        && (now - source.heldSinceNanos < STALL_NANOS || now - ownProgressNanos < STALL_NANOS);
  }

  /** Returns whether the member may drop the keys that this run of the daemon has not sent. */
  boolean areOwnSharesCompleteFor(String member) {
    Source source = source(member);
    if (!source.ownSettled || isAnyOwnCopyWanted()) {
      return false;
    }
    // A member that cannot return its copy keeps it, unless this balancer has the counts.
    return source.servesCopies
        ? haproxyRead || ownRecovered
        : ownRecovered || (haproxyRead && !startedEmpty);
  }

  private boolean isAnyOwnCopyWanted() {
    return sources.values().stream().anyMatch(source -> isWanted(source, SELF));
  }

  private static @Nullable Offer offer(Source source, String owner) {
    return source.offers == null ? null : source.offers.get(owner);
  }

  private boolean isWanted(Source source, String owner) {
    Offer offer = offer(source, owner);
    if (offer == null) {
      return false;
    }
    if (owner.equals(SELF)) {
      return !source.ownSettled && isNewer(offer, ownConfirmedMs);
    }
    return !copies.isSending(owner)
        && !Long.valueOf(offer.revision()).equals(source.fetched.get(owner))
        && isNewer(offer, copies.confirmedMs(owner));
  }

  private static boolean isNewer(Offer offer, long confirmedMs) {
    return confirmedMs == NEVER || offer.confirmedMs() - TOLERANCE_MS > confirmedMs;
  }

  /** Applies rule 4. Returns whether the own share can be fetched now, if it is wanted. */
  private boolean settleOwnShares() {
    boolean knowsProcess =
        haproxyRead
            && (startedEmpty
                || tablesKeptSinceMs != NEVER
                || runtime.nanoTime() - ownProgressNanos >= UPTIME_TIMEOUT_NANOS);
    if (knowsProcess && !startedEmpty && tablesKeptSinceMs == NEVER) {
      tablesKeptSinceMs = config.nowMs();
    }
    for (Source source : sources.values()) {
      Offer offer = source.ownSettled ? null : offer(source, SELF);
      if (offer != null
          && knowsProcess
          && !startedEmpty
          && tablesKeptSinceMs < offer.confirmedMs()) {
        onOwnSharesComplete();
      }
    }
    for (Source source : sources.values()) {
      source.ownSettled |= source.offers != null && !isWanted(source, SELF);
    }
    return knowsProcess;
  }

  /** Returns the next request to a reachable member, or null if none is due. */
  @Nullable Request beginRequestIfDue(String member, byte[] header) {
    Source source = source(member);
    long now = runtime.nanoTime();
    boolean mayFetchOwn = source.ownSettled || settleOwnShares();
    Transfer running = source.transfer;
    if (running != null
        && (!isWanted(source, running.owner) || now - running.progressNanos > STALL_NANOS)) {
      source.transfer = null;
    }
    if (source.requestInFlight || now - source.notBeforeNanos < 0) {
      return null;
    }
    Request request;
    if (now - source.listDueNanos >= 0 && (source.servesCopies || source.offers == null)) {
      request = new Request(header, null, config.nowMs());
    } else {
      Transfer transfer =
          source.transfer == null ? beginTransfer(source, mayFetchOwn) : source.transfer;
      source.transfer = transfer;
      String name = transfer == null ? null : transfer.owner.equals(SELF) ? self : transfer.owner;
      if (transfer == null || name == null || !transfer.unwritten.isEmpty()) {
        return null;
      }
      byte[] bytes = ShareCopies.pageRequest(header, name, transfer.id, transfer.page);
      request = new Request(bytes, transfer, config.nowMs());
    }
    source.requestInFlight = true;
    return request;
  }

  private @Nullable Transfer beginTransfer(Source source, boolean mayFetchOwn) {
    Map<String, Offer> offers = source.offers;
    if (offers == null || !hasSamePurges(source.purgeIndex)) {
      return null;
    }
    // The own share is first in this order.
    for (Map.Entry<String, Offer> each : offers.entrySet()) {
      String owner = each.getKey();
      if ((mayFetchOwn || !owner.equals(SELF))
          && isWanted(source, owner)
          && sources.values().stream().noneMatch(its -> isBetter(its, owner, each.getValue()))) {
        return new Transfer(++transfers, owner, each.getValue(), runtime.nanoTime());
      }
    }
    return null;
  }

  /** An outdated copy can have keys that the owner has cleared since. */
  private boolean isBetter(Source source, String owner, Offer other) {
    Offer offer = offer(source, owner);
    return (source.transfer != null && source.transfer.owner.equals(owner))
        || (offer != null
            && offer.confirmedMs() - TOLERANCE_MS > other.confirmedMs()
            && hasSamePurges(source.purgeIndex)
            && isWanted(source, owner));
  }

  private boolean hasSamePurges(long index) {
    return index != Purges.UNSETTLED && index == copies.purgeIndex();
  }

  void onFailure(String member) {
    Source source = source(member);
    source.requestInFlight = false;
    source.notBeforeNanos = runtime.nanoTime() + CounterPeer.RETRY_NANOS;
  }

  /**
   * @param from the response, after the incarnation
   */
  void onResponse(String member, Request request, ByteBuffer from) {
    Source source = source(member);
    source.requestInFlight = false;
    if (request.transfer == null) {
      onList(member, source, from, request.sentMs);
    } else if (request.transfer.equals(source.transfer)) {
      long purgeIndex = from.getLong();
      if (hasSamePurges(purgeIndex) && isWanted(source, request.transfer.owner)) {
        request.transfer.purgeIndex = purgeIndex;
        onPage(source, request.transfer, from, request.sentMs);
      } else {
        onFailure(member);
      }
    }
    schedulePoll.run();
  }

  private void onList(String member, Source source, ByteBuffer from, long sentMs) {
    source.listDueNanos = runtime.nanoTime() + CounterPeer.HEARTBEAT_NANOS;
    source.servesCopies = from.hasRemaining();
    if (!source.servesCopies) {
      source.offers = Map.of();
      return;
    }
    source.purgeIndex = from.getLong();
    if (from.get() != 0) {
      copies.onConfirmed(member, sentMs);
    }
    Map<String, Offer> offers = ShareCopies.readOffers(from, sentMs);
    Offer own = self == null ? null : offers.remove(self);
    if (own != null) {
      offers.put(SELF, own);
    }
    // Without its name, this member cannot tell its own share from another's.
    source.offers = self == null ? null : offers;
    source.fetched.keySet().retainAll(offers.keySet());
  }

  private void onPage(Source source, Transfer transfer, ByteBuffer from, long sentMs) {
    transfer.isLastPage = from.get() != 0;
    List<TableDefinition> tables = CounterCodec.readTables(from, Map.of());
    Deque<StickEntry> entries = new ArrayDeque<>();
    while (from.hasRemaining()) {
      StickEntry entry = CounterCodec.readEntry(from, tables, sentMs);
      if (config.isSummed(entry.key().scopeName())
          && !entry.isBlank()
          && !entry.isExpiredAt(config.nowMs())) {
        entries.add(entry);
      }
    }
    for (StickEntry entry : entries) {
      if (transfer.owner.equals(SELF)) {
        transfer.unwritten.add(entry);
      } else if (store.mergeCopy(transfer.owner, entry)) {
        copies.onChanged(transfer.owner);
      }
    }
    if (transfer.unwritten.isEmpty()) {
      endPage(source, transfer);
    }
  }

  private void endPage(Source source, Transfer transfer) {
    boolean own = transfer.owner.equals(SELF);
    transfer.page++;
    transfer.progressNanos = runtime.nanoTime();
    ownProgressNanos = own ? transfer.progressNanos : ownProgressNanos;
    if (!transfer.isLastPage) {
      return;
    }
    source.transfer = null;
    if (own) {
      source.ownSettled = true;
      ownRecovered = true;
      ownConfirmedMs = Math.max(ownConfirmedMs, transfer.offer.confirmedMs());
    } else {
      source.fetched.put(transfer.owner, transfer.offer.revision());
      copies.onConfirmed(transfer.owner, transfer.offer.confirmedMs());
    }
  }

  /**
   * Returns a fetched entry of the own share, or null if none is waiting. The caller must store it
   * before it releases the store's monitor.
   */
  @Nullable StickEntry pollOwnEntry() {
    for (Source source : sources.values()) {
      Transfer transfer = source.transfer;
      if (transfer == null || transfer.unwritten.isEmpty()) {
        continue;
      }
      if (!hasSamePurges(transfer.purgeIndex) || !isWanted(source, SELF)) {
        // The purge cannot see these entries, so the page is requested again.
        transfer.unwritten.clear();
        continue;
      }
      StickEntry entry = transfer.unwritten.remove();
      if (transfer.unwritten.isEmpty()) {
        endPage(source, transfer);
        schedulePoll.run();
      }
      return entry;
    }
    return null;
  }
}
