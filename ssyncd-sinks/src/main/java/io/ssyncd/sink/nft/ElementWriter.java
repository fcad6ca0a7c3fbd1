package io.ssyncd.sink.nft;

import io.ssyncd.node.FencedException;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftMaps;
import io.ssyncd.source.nft.Refusal;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Changes a map while packets do: a chunk at a time, each in one transaction. What the kernel
 * refuses was changed since it was looked at, so the chunk is looked at and decided anew.
 */
final class ElementWriter {
  /** Elements between two looks at the fence: some milliseconds. */
  static final int CHUNK = 500;

  /** An end may be off by so much: the kernel counts in ticks, and a look takes its time. */
  static final long SLACK_MS = 50;

  /** How often an element is sent at most: the last times alone. */
  private static final int TRIES = 20;

  /** The ends of what took longer to send are looked at again. */
  private static final long SLOW_MS = 20;

  /** After this many single elements were refused without a reason, the map is at fault. */
  private static final int MAX_REFUSED_IN_A_ROW = 8;

  private final NftMaps maps;
  private final MapShape map;
  private final WriteOrder.Fence fence;
  private final Map<Bytes, Element> there;
  private final List<Element> written = new ArrayList<>();
  private final Map<Element, String> failed = new IdentityHashMap<>();
  private int inPlace;
  private int expired;
  private int full;

  /** Whether the map is known to be full. New elements are then counted without being sent. */
  private boolean isFull;

  private int done;
  private int refusedInARow;

  /**
   * @param there the elements that are there, by their keys, as far as they were looked at
   */
  ElementWriter(NftMaps maps, MapShape map, WriteOrder.Fence fence, Map<Bytes, Element> there) {
    this.maps = maps;
    this.map = map;
    this.fence = fence;
    this.there = there;
  }

  /** What went in; a packet may have changed it since. */
  List<Element> written() {
    return written;
  }

  /** What did not, and why. */
  Map<Element, String> failed() {
    return failed;
  }

  /** How many packets had put there by their turn. */
  int inPlace() {
    return inPlace;
  }

  /** How many had no time left by their turn. */
  int expired() {
    return expired;
  }

  /** For how many there was no room. */
  int full() {
    return full;
  }

  /**
   * Whether an element is as the cluster has it, or newer: then traffic was here, and its backend
   * is the right one whatever the cluster says. One that never ends is configuration.
   */
  static boolean isInPlace(Element wanted, Element there) {
    long slack = there.data().equals(wanted.data()) ? SLACK_MS : 0;
    return there.endMs() == 0 || there.endMs() + slack >= wanted.endMs();
  }

  /**
   * Puts elements in, in this order.
   *
   * @param traffic whether packets may come: what is to be replaced is looked at once more
   */
  void put(List<Element> elements, boolean traffic)
      throws IOException, InterruptedException, FencedException {
    for (int from = 0; from < elements.size(); from += CHUNK) {
      List<Element> chunk = elements.subList(from, Math.min(elements.size(), from + CHUNK));
      if (traffic) {
        look(replaced(chunk));
      }
      put(due(chunk), 1);
      done += chunk.size();
      isFull = full > 0;
    }
  }

  /** What is refused is sent in halves: less happens to a small piece after a look at it. */
  private void put(List<Element> some, int tries)
      throws IOException, InterruptedException, FencedException {
    if (some.isEmpty()) {
      return;
    }
    check();
    long began = System.nanoTime();
    List<Refusal> refusals = maps.write(map, replaced(some), some);
    if (refusals.isEmpty()) {
      refusedInARow = 0;
      written.addAll(some);
      shorten(some, millisSince(began));
    } else if (tries == TRIES) {
      some.forEach(
          each ->
              failed.put(
                  each,
                  "every attempt to write the element conflicted with a concurrent change to it"));
    } else {
      List<Element> rest = due(withoutRefused(some, refusals));
      int half = rest.size() / 2;
      put(rest.subList(0, half), tries + 1);
      put(due(rest.subList(half, rest.size())), tries + 1);
    }
  }

  /**
   * Of what took long to send, the time that is left was counted too early. An element that lives
   * longer by more than that was seen by a packet since, and is left as it is.
   */
  private void shorten(List<Element> sent, long tookMs)
      throws IOException, InterruptedException, FencedException {
    long lateMs = tookMs;
    for (int tries = 1; lateMs > SLOW_MS && tries < TRIES; tries++) {
      look(sent.stream().map(Element::key).toList());
      long most = lateMs + SLOW_MS;
      List<Element> late = sent.stream().filter(each -> isLate(each, most)).toList();
      if (late.isEmpty()) {
        return;
      }
      check();
      long began = System.nanoTime();
      if (maps.write(map, replaced(late), late).isEmpty()) {
        lateMs = millisSince(began);
      }
    }
  }

  private boolean isLate(Element wanted, long mostMs) {
    Element here = there.get(wanted.key());
    if (here == null || !here.data().equals(wanted.data())) {
      return false;
    }
    long late = here.endMs() - wanted.endMs();
    return late > SLOW_MS && late <= mostMs;
  }

  private static long millisSince(long nanos) {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - nanos);
  }

  /** Takes elements out; says how many were there. */
  int remove(Collection<Bytes> keys) throws IOException, InterruptedException, FencedException {
    List<Bytes> all = List.copyOf(keys);
    int gone = 0;
    for (int from = 0; from < all.size(); from += CHUNK) {
      List<Bytes> rest = all.subList(from, Math.min(all.size(), from + CHUNK));
      for (int tries = 1; !rest.isEmpty(); tries++) {
        check();
        List<Refusal> refusals = maps.write(map, rest, List.of());
        if (refusals.isEmpty()) {
          gone += rest.size();
          rest.forEach(there::remove);
          break;
        }
        if (tries == TRIES) {
          throw new IOException("the kernel refuses to delete elements: " + refusals.get(0).why());
        }
        look(rest);
        rest = rest.stream().filter(there::containsKey).toList();
      }
    }
    return gone;
  }

  /** Looks what has become of these. */
  void look(Collection<Bytes> keys) throws IOException {
    if (!keys.isEmpty()) {
      List<Element> found = maps.get(map, keys);
      keys.forEach(there::remove);
      found.forEach(each -> there.put(each.key(), each));
    }
  }

  private List<Bytes> replaced(List<Element> by) {
    return by.stream().map(Element::key).filter(there::containsKey).toList();
  }

  /**
   * Those that are still to be written: first those that are there, for they need no room, and what
   * comes before them in a transaction could take the room that they have.
   */
  private List<Element> due(List<Element> some) {
    long now = System.currentTimeMillis();
    List<Element> due = new ArrayList<>(some.size());
    List<Element> missing = new ArrayList<>(some.size());
    for (Element each : some) {
      Element here = there.get(each.key());
      if (here != null && isInPlace(each, here)) {
        inPlace++;
      } else if (each.endMs() <= now) {
        expired++;
      } else if (here == null && isFull) {
        full++;
      } else {
        (here == null ? missing : due).add(each);
      }
    }
    due.addAll(missing);
    return due;
  }

  private List<Element> withoutRefused(List<Element> sent, List<Refusal> refusals)
      throws IOException {
    List<Element> rest = new ArrayList<>(sent);
    boolean changed = false;
    for (Refusal refusal : refusals) {
      Bytes key = refusal.key() != null ? refusal.key() : inferRefusedKey(sent, refusal.why());
      if (key == null) {
        changed |= refusal.why() == Refusal.Why.GONE || refusal.why() == Refusal.Why.THERE;
        continue;
      }
      switch (refusal.why()) {
        case GONE, THERE -> changed = true;
        case FULL -> {
          int fit = rest.stream().map(Element::key).toList().indexOf(key);
          List<Element> over = rest.subList(fit < 0 ? rest.size() : fit, rest.size());
          full += over.size();
          over.clear();
        }
        case OTHER -> {
          rest.stream()
              .filter(each -> each.key().equals(key))
              .forEach(each -> failed.put(each, "the kernel refused the element"));
          rest.removeIf(failed::containsKey);
        }
      }
    }
    if (changed) {
      look(rest.stream().map(Element::key).toList());
    }
    return rest;
  }

  /**
   * Finds the element behind a refusal that names none. Kernels without commit b53c11664250 (2022)
   * never name it. The caller halves the write until one element remains.
   *
   * @return null if the write had several elements
   * @throws IOException if the kernel apparently refuses every element of this map
   */
  private @Nullable Bytes inferRefusedKey(List<Element> sent, Refusal.Why why) throws IOException {
    if (sent.size() > 1) {
      return null;
    }
    if (why == Refusal.Why.FULL) {
      // Otherwise each remaining element would cost a failed transaction.
      isFull = true;
    } else if (why == Refusal.Why.OTHER && ++refusedInARow == MAX_REFUSED_IN_A_ROW) {
      throw new IOException("the kernel refuses to change map " + map.name() + ": " + why);
    }
    return sent.get(0).key();
  }

  private void check() throws InterruptedException, FencedException {
    String where = "after " + done + " elements of map " + map.name();
    if (Thread.interrupted()) {
      throw new InterruptedException("the write was interrupted " + where);
    }
    if (!fence.holds()) {
      throw new FencedException("the write stopped " + where + ": " + fence.why());
    }
  }
}
