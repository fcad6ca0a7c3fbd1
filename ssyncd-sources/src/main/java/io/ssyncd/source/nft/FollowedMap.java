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
 * A map that is followed: what its elements were like when they were last seen, and what of that
 * was told. Thread-safe.
 *
 * <p>The kernel says how long an element has left, so its end is known the later the more exactly:
 * whatever comes between the clock and the kernel makes it look earlier. Of an element at rest the
 * latest end is right. While packets come its end moves with them; it is told by and by, and
 * exactly once it rests.
 *
 * <p>Times are those of records: this host's clock, and what it lost if it was set back, see
 * docs/internals/design/replicated-state.md.
 */
final class FollowedMap {
  /** An element that this many listings after the first did not show was added later. */
  static final int STALE_CHECK_LOOKS = 10;

  /** An end that moves by less does not move: the kernel counts in ticks, of up to 10 ms. */
  static final long ROUNDED_MS = 12;

  /** By so much an end may be off that was measured on a busy host, or told. */
  static final long NOISE_MS = 100;

  /** It showed since the look or review began. */
  private static final int SEEN = 1;

  /** It looked earlier than before: twice in a row is no noise. */
  private static final int EARLIER = 2;

  /**
   * The cluster has it otherwise, and that is newer: it counts once a packet comes. What was told
   * is when that was found.
   */
  private static final int OUTDATED = 4;

  private final MapShape shape;
  private final Reporter reporter;
  private final HostClock clock;
  private final int refreshPercent;
  private final ElementTable known;

  /** Nothing was seen of it before. */
  private boolean first = true;

  /** When the first look ended, in the time of records. Only valid once {@link #first} is false. */
  private long firstLookEndMs;

  /** For how many more looks a new element may be one that the first listing omitted. */
  private int staleCheckLooksLeft;

  /** Elements are held against what the cluster has. */
  private boolean comparing = true;

  private int configured;

  /** How long elements live after a packet, as far as that is known. */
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

  /** A look at the whole map begins. */
  synchronized void beginLook() {
    configured = 0;
    beginReview();
  }

  /** A look at some of the known elements begins. */
  synchronized void beginReview() {
    for (int i = 0; i < known.size(); i++) {
      known.clearFlag(i, SEEN);
    }
  }

  /** The look has come to its end, and all that did not show has been asked for. */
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

  /** Changes were dropped: the next look holds all elements against what the cluster has. */
  synchronized void compare() {
    comparing = true;
  }

  /**
   * A look or review ended. The next review comes after a quarter of the elements' life, unless a
   * look does, or unless this would take more than a tenth of a processor.
   */
  synchronized void looked(long now, long costNanos) {
    reviewAt = now + Math.max(TimeUnit.MILLISECONDS.toNanos(lifeMs / 4), 10 * costNanos);
  }

  /** Whether nobody has looked for so long that records of busy clients may run out. */
  synchronized boolean isReviewDue(long now) {
    return !first && now - reviewAt >= 0;
  }

  /** Whether a whole look at it has ended. */
  synchronized boolean isKnown() {
    return !first;
  }

  /**
   * An element is there.
   *
   * @param behindMs what the clock lost by being set back
   * @return whether that was told
   */
  synchronized boolean take(Element element, long behindMs) {
    if (element.endMs() == 0) {
      configured++; // If it had an end before it is no session any more, see gone().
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

  /** Compares with what is known. */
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

  /** Compares with what the cluster has. At first the newer one is right, later the kernel is. */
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
   * Whether the cluster had deleted this element, or held a newer record of it, before the first
   * look. That look detects such elements, but its listing can omit some (see {@link
   * NftMaps#list}). They first appear in a later listing and must not be replicated as new. An
   * element that an operator adds with such an old expiry cannot be distinguished from them, so the
   * check ends after {@link #STALE_CHECK_LOOKS} looks.
   */
  private boolean wasStaleAtFirstLook(Element element, long endMs) {
    NftEntry here = entry(element, endMs);
    if (here.usedMs() + NOISE_MS >= firstLookEndMs) {
      return false;
    }
    OpaqueRecord record = here.toRecord();
    // An element deleted since the first look has been added again, as when an operator restores
    // a saved map with its remaining times. That is a change to replicate.
    if (reporter.isDeleting(record.key())
        || reporter.table().droppedAtMs(record.key()).orElse(Long.MIN_VALUE) > firstLookEndMs) {
      return false;
    }
    SessionRecord held = reporter.table().get(record.key());
    return held == null
        ? isLeftOver(record) || predatesWatermark(record)
        : endMs + NOISE_MS < endMs(held, here);
  }

  /** When a record expires. A record of a later format is assumed to live as long as ours. */
  private static long endMs(SessionRecord held, NftEntry here) {
    return NftEntry.of(held).map(NftEntry::endMs).orElse(held.usedMs() + here.lifeMs());
  }

  private boolean outdated(int index) {
    known.setFlag(index, OUTDATED);
    known.told(index, now());
    return false;
  }

  /** It was left here when its record went, while another member led. */
  private boolean isLeftOver(OpaqueRecord here) {
    OptionalLong dropped = reporter.table().droppedAtMs(here.key());
    return dropped.isPresent() && here.usedMs() + NOISE_MS < dropped.getAsLong();
  }

  /** Whether it may have been cleared or purged while this daemon was down. */
  private boolean predatesWatermark(OpaqueRecord here) {
    OptionalLong watermark = reporter.table().dropWatermarkMs(here.key().scope());
    return watermark.isPresent() && here.usedMs() + NOISE_MS < watermark.getAsLong();
  }

  /** By how much the end of a busy client has to move to be told. */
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

  /** The time of records. */
  long now() {
    return clock.millis() + clock.behindMillis();
  }

  /**
   * Some of those that did not show since the look or review began.
   *
   * @param untilMs only those whose end is not later, as far as that is known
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
   * The kernel was asked for these elements: those that have not shown meanwhile are gone, or are
   * configuration by now.
   *
   * @return whether anything was told
   */
  synchronized boolean gone(List<Bytes> keys) {
    boolean told = false;
    for (Bytes key : keys) {
      int index = known.find(key);
      if (index >= 0 && !known.is(index, SEEN)) {
        // The cluster's own state of an outdated one was never here.
        told |= !known.is(index, OUTDATED) && reporter.delete(record(key));
        known.remove(index);
      }
    }
    return told;
  }

  /** A record's time is over: it goes unless its element is here. */
  synchronized void over(OpaqueKey key) {
    boolean isHere =
        NftEntry.keyType(key).equals(Optional.of(shape.key()))
            && known.find(shape.key().swapMarks(NftEntry.registers(key))) >= 0;
    if (!isHere) {
      boolean unused = reporter.delete(key);
    }
  }

  /** Whether an element was there when it was last looked for, or is leaving the cluster. */
  synchronized boolean has(Bytes key) {
    int index = known.find(key);
    return index >= 0 && !known.is(index, OUTDATED) || reporter.isDeleting(record(key));
  }

  /** Whether nothing is known of an element but that its time was over. */
  synchronized boolean isUnknown(Bytes key) {
    int index = known.find(key);
    return index < 0 || known.end(index) <= now();
  }

  /** How many elements it had at the last look. */
  synchronized int size() {
    return known.size() + configured;
  }

  private OpaqueKey record(Bytes key) {
    return NftEntry.key(shape.name(), shape.key(), shape.key().swapMarks(key));
  }
}
