package io.ssyncd.source.nft;

import io.ssyncd.node.HostClock;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.polled.Reporter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/**
 * Tracks the elements of one nftables map between scans, and reports their changes to the cluster.
 * Thread-safe.
 *
 * <p>The kernel reports remaining lifetimes, so any delay in a measurement makes the computed
 * expiry too early. For an idle element, the latest measured expiry is therefore the most accurate.
 * While packets extend an expiry, the expiry is reported at intervals, and exactly once it stops
 * moving.
 *
 * <p>Times are this host's clock plus all its backward steps; see
 * docs/internals/design/replicated-state.md.
 */
final class FollowedMap {
  /**
   * An element that is absent from the first scan and from this many further scans must have been
   * added later.
   */
  static final int STALE_CHECK_LOOKS = 10;

  /**
   * Smaller changes of an expiry time are ignored, because the kernel counts in ticks of up to 10
   * ms.
   */
  static final long ROUNDED_MS = 12;

  /** The possible error of an expiry time that was measured on a busy host or replicated. */
  static final long NOISE_MS = 100;

  /** Element flag: the kernel has returned the element during the current scan or expiry check. */
  private static final int SEEN = 1;

  /**
   * Element flag: the last measured expiry was earlier than the known expiry. Two such measurements
   * in a row count as a real change.
   */
  private static final int EARLIER = 2;

  /**
   * Element flag: the replicated state is newer, so the element is not reported until a packet
   * refreshes it. The element's reported-expiry field then holds the time at which this flag was
   * set.
   */
  private static final int OUTDATED = 4;

  private final MapShape shape;
  private final Reporter reporter;
  private final HostClock clock;
  private final int refreshPercent;
  private final ElementTable known;

  /** True until the first complete scan of the map has ended. */
  private boolean first = true;

  /**
   * When the first scan ended, by the clock of {@link #now}. Valid only once {@link #first} is
   * false.
   */
  private long firstLookEndMs;

  /**
   * The number of further scans in which a new element may be an old one that the first listing
   * omitted.
   */
  private int staleCheckLooksLeft;

  /**
   * Whether the current scan compares elements with the replicated state instead of with the
   * previous scan.
   */
  private boolean comparing = true;

  private int configured;

  /** The best known lifetime of an element after its last packet. */
  private long lifeMs;

  private long reviewAt;

  FollowedMap(MapShape shape, Reporter reporter, HostClock clock, int refreshPercent) {
    this.shape = shape;
    this.reporter = reporter;
    this.clock = clock;
    this.refreshPercent = refreshPercent;
    this.known = new ElementTable(shape.key().bytes(), shape.data().bytes());
    this.lifeMs = shape.timeoutMs();
  }

  MapShape shape() {
    return shape;
  }

  /** Starts a scan of the whole map. */
  synchronized void beginLook() {
    configured = 0;
    beginReview();
  }

  /** Starts a check that looks up only some known elements by key. */
  synchronized void beginReview() {
    for (int i = 0; i < known.size(); i++) {
      known.clearFlag(i, SEEN);
    }
  }

  /**
   * Ends a full scan. The caller must already have looked up all elements that the listing omitted.
   */
  synchronized void endLook() {
    if (first) {
      firstLookEndMs = now();
      staleCheckLooksLeft = STALE_CHECK_LOOKS;
    } else if (staleCheckLooksLeft > 0) {
      staleCheckLooksLeft--;
    }
    first = false;
    comparing = false;
  }

  /**
   * Makes the next scan compare all elements with the replicated state. Called after changes were
   * dropped.
   */
  synchronized void compare() {
    comparing = true;
  }

  /**
   * Schedules the next lookup of expiring elements for a quarter of the element lifetime from now,
   * or later if lookups would use more than 10 % of a CPU. Called after each scan or lookup pass.
   */
  synchronized void looked(long now, long costNanos) {
    reviewAt = now + Math.max(TimeUnit.MILLISECONDS.toNanos(lifeMs / 4), 10 * costNanos);
  }

  /**
   * Returns whether the map was last checked so long ago that the records of active clients may
   * expire.
   */
  synchronized boolean isReviewDue(long now) {
    return !first && now - reviewAt >= 0;
  }

  synchronized boolean isKnown() {
    return !first;
  }

  /**
   * Processes an element that the kernel returned.
   *
   * @param behindMs the total of the clock's backward steps
   * @return whether a change was reported to the cluster
   */
  synchronized boolean take(Element element, long behindMs) {
    if (element.endMs() == 0) {
      configured++; // An element without an expiry is configuration. It is not marked as seen, so
                    // any record of
      // it is deleted after the scan.
      return false;
    }
    long endMs = element.endMs() + behindMs;
    int index = known.find(element.key());
    boolean isNew = index < 0;
    if (isNew) {
      index = known.add(element.key(), element.data());
      known.end(index, endMs);
    }
    boolean news;
    if (isNew && staleCheckLooksLeft > 0 && wasStaleAtFirstLook(element, endMs)) {
      news = outdated(index);
    } else if (comparing && !known.is(index, SEEN | OUTDATED)) {
      news = differs(index, element, endMs);
    } else {
      news = isNew || changed(index, element, endMs);
    }
    known.setFlag(index, SEEN);
    if (news) {
      known.clearFlag(index, OUTDATED);
      known.told(index, known.end(index));
      NftEntry entry = entry(element, known.end(index));
      lifeMs = shape.timeoutMs() > 0 ? lifeMs : entry.lifeMs();
      return reporter.put(entry.toRecord());
    }
    return false;
  }

  /**
   * Updates the cached element, and returns whether its data or expiry changed enough to be
   * replicated.
   */
  private boolean changed(int index, Element element, long endMs) {
    if (!known.hasData(index, element.data())) {
      known.data(index, element.data());
      known.end(index, endMs);
      return true;
    }
    long later = endMs - known.end(index);
    boolean earlier = later < -NOISE_MS;
    boolean moved = later > ROUNDED_MS || earlier && known.is(index, EARLIER);
    known.note(index, EARLIER, earlier && !moved);
    if (moved || later > 0) {
      known.end(index, endMs);
    }
    if (known.is(index, OUTDATED)) {
      return entry(element, endMs).usedMs() > known.told(index);
    }
    long untold = Math.abs(known.end(index) - known.told(index));
    return untold > NOISE_MS && (!moved && !earlier || untold > refresh(entry(element, endMs)));
  }

  /**
   * Returns whether the local element should replace the replicated record. In the first scan the
   * newer of the two wins. In later scans the kernel wins.
   */
  private boolean differs(int index, Element element, long endMs) {
    known.data(index, element.data());
    known.end(index, endMs);
    known.clearFlag(index, EARLIER);
    NftEntry here = entry(element, endMs);
    OpaqueRecord record = here.toRecord();
    SessionRecord held = reporter.table().get(record.key());
    if (held == null) {
      return !first || !(isLeftOver(record) || predatesWatermark(record)) || outdated(index);
    }
    long heldEndMs = endMs(held, here);
    long later = endMs - heldEndMs;
    if (first && later < -NOISE_MS) {
      return outdated(index);
    }
    known.told(index, heldEndMs);
    return !record.sameTarget(held) || later < -NOISE_MS || later > refresh(here);
  }

  /**
   * Returns whether the cluster had deleted this element, or held a newer record of it, before the
   * first scan. The first listing can omit such elements (see {@link NftMaps#list}), and they must
   * not be replicated as new when they appear later. An element that an operator adds with an old
   * expiry looks the same, so the check ends after {@link #STALE_CHECK_LOOKS} scans.
   */
  private boolean wasStaleAtFirstLook(Element element, long endMs) {
    NftEntry here = entry(element, endMs);
    if (here.usedMs() + NOISE_MS >= firstLookEndMs) {
      return false;
    }
    OpaqueRecord record = here.toRecord();
    // The element was deleted after the first scan and added again, as when an operator restores a
    // saved map. That change must be replicated.
    if (reporter.isDeleting(record.key())
        || reporter.table().droppedAtMs(record.key()).orElse(Long.MIN_VALUE) > firstLookEndMs) {
      return false;
    }
    SessionRecord held = reporter.table().get(record.key());
    return held == null
        ? isLeftOver(record) || predatesWatermark(record)
        : endMs + NOISE_MS < endMs(held, here);
  }

  /**
   * Returns when a replicated record expires. A record in an unknown newer format is assumed to
   * have the local element's lifetime.
   */
  private static long endMs(SessionRecord held, NftEntry here) {
    return NftEntry.of(held).map(NftEntry::endMs).orElse(held.usedMs() + here.lifeMs());
  }

  private boolean outdated(int index) {
    known.setFlag(index, OUTDATED);
    known.told(index, now());
    return false;
  }

  /**
   * Returns whether the local element was last used before the cluster deleted its record, for
   * example under another leader.
   */
  private boolean isLeftOver(OpaqueRecord here) {
    OptionalLong dropped = reporter.table().droppedAtMs(here.key());
    return dropped.isPresent() && here.usedMs() + NOISE_MS < dropped.getAsLong();
  }

  /**
   * Returns whether the element was last used before the latest clear or purge of its map, which
   * may have happened while this daemon was down.
   */
  private boolean predatesWatermark(OpaqueRecord here) {
    OptionalLong watermark = reporter.table().dropWatermarkMs(here.key().scope());
    return watermark.isPresent() && here.usedMs() + NOISE_MS < watermark.getAsLong();
  }

  /**
   * Returns how far an active client's expiry must advance before the element is replicated again.
   */
  private long refresh(NftEntry here) {
    return Math.max(NOISE_MS, here.lifeMs() * refreshPercent / 100);
  }

  private NftEntry entry(Element element, long endMs) {
    return NftEntry.of(
        shape, new Element(element.key(), element.data(), element.timeoutMs(), endMs), now());
  }

  synchronized long lifeMs() {
    return lifeMs;
  }

  /** Returns the current time for record timestamps: the wall clock plus all its backward steps. */
  long now() {
    return clock.millis() + clock.behindMillis();
  }

  /**
   * Returns keys of cached elements that the kernel has not returned in the current scan or expiry
   * check.
   *
   * @param untilMs only elements that are known to expire by this time are included
   */
  synchronized List<Bytes> unseen(int most, long untilMs) {
    List<Bytes> keys = new ArrayList<>();
    for (int i = 0; i < known.size() && keys.size() < most; i++) {
      if (!known.is(i, SEEN) && known.end(i) <= untilMs) {
        keys.add(known.key(i));
      }
    }
    return keys;
  }

  /**
   * Removes those of the given elements that a lookup by key did not find either, or that no longer
   * have an expiry, and reports their deletion.
   *
   * @return whether any deletion was reported
   */
  synchronized boolean gone(List<Bytes> keys) {
    boolean told = false;
    for (Bytes key : keys) {
      int index = known.find(key);
      if (index >= 0 && !known.is(index, SEEN)) {
        // Do not delete the record of an outdated element, because the newer replicated version was
        // never in this kernel.
        told |= !known.is(index, OUTDATED) && reporter.delete(record(key));
        known.remove(index);
      }
    }
    return told;
  }

  /** Deletes an expired record from the cluster, unless the local map still has its element. */
  synchronized void over(OpaqueKey key) {
    boolean isHere =
        NftEntry.keyType(key).equals(Optional.of(shape.key()))
            && known.find(shape.key().swapMarks(NftEntry.registers(key))) >= 0;
    if (!isHere) {
      boolean unused = reporter.delete(key);
    }
  }

  /**
   * Returns whether the element was present and current at the last check, or its deletion is still
   * being replicated.
   */
  synchronized boolean has(Bytes key) {
    int index = known.find(key);
    return index >= 0 && !known.is(index, OUTDATED) || reporter.isDeleting(record(key));
  }

  /** Returns whether the element is not cached, or its cached expiry has passed. */
  synchronized boolean isUnknown(Bytes key) {
    int index = known.find(key);
    return index < 0 || known.end(index) <= now();
  }

  /** Returns the number of elements at the last scan, including permanent elements. */
  synchronized int size() {
    return known.size() + configured;
  }

  private OpaqueKey record(Bytes key) {
    return NftEntry.key(shape.name(), shape.key(), shape.key().swapMarks(key));
  }
}
