package io.ssyncd.sink.nft;

import com.google.common.collect.Lists;
import io.ssyncd.node.FencedException;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.internal.HostClock;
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
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Writes to an nftables map that packets modify concurrently. Each chunk of elements is one
 * transaction. If the kernel rejects a chunk because an element changed since it was read, the
 * chunk is read again and retried.
 */
final class NftElementWriter {
  /**
   * The number of elements per nftables transaction. A transaction takes a few milliseconds, and
   * the writer checks before each one that its Raft role still permits the write.
   */
  static final int CHUNK_SIZE = 500;

  /**
   * The tolerance for comparing expiry times, because the kernel counts in ticks and a lookup takes
   * time.
   */
  static final long EXPIRY_TOLERANCE_MS = 50;

  /**
   * The maximum number of attempts to write one element to the nftables map. When the kernel
   * rejects a batch, the batch is halved for the next attempt, so the last attempts send the
   * element alone.
   */
  private static final int MAX_ATTEMPTS = 20;

  /**
   * A write to an nftables map counts as slow if it takes longer than this. The kernel starts an
   * element's timeout only when the write completes, so the elements of a slow write may expire too
   * late. Their expiry times are therefore checked and corrected.
   */
  private static final long SLOW_MS = 20;

  /**
   * The limit on consecutive single-element transactions that the kernel rejects for an unknown
   * reason. At this limit, the write of the entire map fails.
   */
  private static final int MAX_REFUSED_IN_A_ROW = 8;

  private final NftMaps maps;
  private final MapShape map;
  private final WriteOrder.Fence fence;
  private final Map<Bytes, Element> existing;
  private final List<Element> written = new ArrayList<>();
  private final Map<Element, String> failed = new IdentityHashMap<>();
  private BiPredicate<Element, Element> provisional = (wanted, local) -> false;
  private int upToDateElements;
  private int expired;
  private int full;

  /** Whether the map is known to be full. New elements are then counted without being sent. */
  private boolean isFull;

  private int done;
  private int refusedInARow;

  /**
   * @param existing the elements known to be in the map, by key; the writer updates this collection
   */
  NftElementWriter(
      NftMaps maps, MapShape map, WriteOrder.Fence fence, Map<Bytes, Element> existing) {
    this.maps = maps;
    this.map = map;
    this.fence = fence;
    this.existing = existing;
  }

  /** Sets the test for a provisional element, which is its second argument. */
  void replaceEvenIfNewer(BiPredicate<Element, Element> isProvisional) {
    provisional = isProvisional;
  }

  /** Returns the elements that were written. Packets may have changed them since. */
  List<Element> writtenElements() {
    return written;
  }

  Map<Element, String> failureReasonsByElement() {
    return failed;
  }

  /**
   * Returns the number of elements that were skipped because packets had already added or refreshed
   * them.
   */
  int skippedBecauseUpToDateCount() {
    return upToDateElements;
  }

  int skippedBecauseExpiredCount() {
    return expired;
  }

  int skippedBecauseMapFullCount() {
    return full;
  }

  /**
   * Returns whether the kernel's element must be kept instead of being replaced with the replicated
   * element. Unless it is provisional, it is kept in two cases:
   *
   * <ul>
   *   <li>It expires no earlier than the replicated element. A later expiry means that the client
   *       used this host more recently, so the kernel's element wins even if it names another
   *       backend.
   *   <li>It has no timeout, which makes it static configuration.
   * </ul>
   */
  boolean isUpToDate(Element wanted, Element local) {
    long slack = local.data().equals(wanted.data()) ? EXPIRY_TOLERANCE_MS : 0;
    return (local.endMs() == 0 || local.endMs() + slack >= wanted.endMs())
        && !provisional.test(wanted, local);
  }

  /**
   * Writes the elements in the given order.
   *
   * @param packetsMayModifyMap whether packets may be modifying the map; if so, existing elements
   *     are read again just before they are replaced
   */
  void writeElementsToKernel(List<Element> elements, boolean packetsMayModifyMap)
      throws IOException, InterruptedException, FencedException {
    for (List<Element> chunk : Lists.partition(elements, CHUNK_SIZE)) {
      if (packetsMayModifyMap) {
        refreshCachedElementsFromKernel(keysAlreadyInMap(chunk));
      }
      writeBatchWithRetries(selectElementsStillToWrite(chunk), 1);
      done += chunk.size();
      isFull = full > 0;
    }
  }

  /**
   * Writes one batch. A rejected batch is retried in halves, because a smaller batch is less likely
   * to conflict with packets.
   */
  private void writeBatchWithRetries(List<Element> batch, int attemptNumber)
      throws IOException, InterruptedException, FencedException {
    if (batch.isEmpty()) {
      return;
    }
    checkNotCancelled();
    long began = System.nanoTime();
    List<Refusal> refusals = maps.write(map, keysAlreadyInMap(batch), batch);
    if (refusals.isEmpty()) {
      refusedInARow = 0;
      written.addAll(batch);
      correctExpiryAfterSlowWrite(batch, millisSince(began));
    } else if (attemptNumber == MAX_ATTEMPTS) {
      batch.forEach(
          each ->
              failed.put(
                  each,
                  "every attempt to write the element conflicted with a concurrent change to it"));
    } else {
      List<Element> rest = selectElementsStillToWrite(selectElementsToRetry(batch, refusals));
      int half = rest.size() / 2;
      writeBatchWithRetries(rest.subList(0, half), attemptNumber + 1);
      writeBatchWithRetries(
          selectElementsStillToWrite(rest.subList(half, rest.size())), attemptNumber + 1);
    }
  }

  /**
   * Rewrites the nftables elements that would expire too late because their write was slow. The
   * kernel starts an element's timeout only when the write completes, so the expiry can be late by
   * up to the write's duration.
   *
   * <p>If an element's expiry is later than the slow write can explain, client traffic has
   * refreshed the element. Such an element is left unchanged.
   */
  private void correctExpiryAfterSlowWrite(List<Element> sent, long writeDurationMs)
      throws IOException, InterruptedException, FencedException {
    long lateMs = writeDurationMs;
    for (int tries = 1; lateMs > SLOW_MS && tries < MAX_ATTEMPTS; tries++) {
      refreshCachedElementsFromKernel(sent.stream().map(Element::key).toList());
      long most = lateMs + SLOW_MS;
      List<Element> late = sent.stream().filter(each -> expiresTooLate(each, most)).toList();
      if (late.isEmpty()) {
        return;
      }
      checkNotCancelled();
      long began = System.nanoTime();
      if (maps.write(map, keysAlreadyInMap(late), late).isEmpty()) {
        lateMs = millisSince(began);
      }
    }
  }

  private boolean expiresTooLate(Element wanted, long maxExcessMs) {
    Element current = existing.get(wanted.key());
    if (current == null || !current.data().equals(wanted.data())) {
      return false;
    }
    long late = current.endMs() - wanted.endMs();
    return late > SLOW_MS && late <= maxExcessMs;
  }

  private static long millisSince(long nanos) {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - nanos);
  }

  /** Deletes the elements with the given keys, and returns how many of them existed. */
  int remove(Collection<Bytes> keys) throws IOException, InterruptedException, FencedException {
    int gone = 0;
    for (List<Bytes> chunk : Lists.partition(List.copyOf(keys), CHUNK_SIZE)) {
      List<Bytes> rest = chunk;
      for (int tries = 1; !rest.isEmpty(); tries++) {
        checkNotCancelled();
        List<Refusal> refusals = maps.write(map, rest, List.of());
        if (refusals.isEmpty()) {
          gone += rest.size();
          rest.forEach(existing::remove);
          break;
        }
        if (tries == MAX_ATTEMPTS) {
          throw new IOException("the kernel refuses to delete elements: " + refusals.get(0).why());
        }
        refreshCachedElementsFromKernel(rest);
        rest = rest.stream().filter(existing::containsKey).toList();
      }
    }
    return gone;
  }

  void refreshCachedElementsFromKernel(Collection<Bytes> keys) throws IOException {
    if (!keys.isEmpty()) {
      List<Element> found = maps.get(map, keys);
      keys.forEach(existing::remove);
      found.forEach(each -> existing.put(each.key(), each));
    }
  }

  private List<Bytes> keysAlreadyInMap(List<Element> elements) {
    return elements.stream().map(Element::key).filter(existing::containsKey).toList();
  }

  /**
   * Returns the elements that still need writing. Elements that replace existing ones are ordered
   * first, because in a full map a new element could otherwise take the slot that a replacement
   * needs.
   */
  private List<Element> selectElementsStillToWrite(List<Element> batch) {
    long now = HostClock.system().unsteppedMillis();
    List<Element> due = new ArrayList<>(batch.size());
    List<Element> missing = new ArrayList<>(batch.size());
    for (Element each : batch) {
      Element current = existing.get(each.key());
      if (current != null && isUpToDate(each, current)) {
        upToDateElements++;
      } else if (each.endMs() <= now) {
        expired++;
      } else if (current == null && isFull) {
        full++;
      } else {
        (current == null ? missing : due).add(each);
      }
    }
    due.addAll(missing);
    return due;
  }

  private List<Element> selectElementsToRetry(List<Element> sent, List<Refusal> refusals)
      throws IOException {
    List<Element> rest = new ArrayList<>(sent);
    boolean changed = false;
    for (Refusal refusal : refusals) {
      Bytes key =
          refusal.key() != null ? refusal.key() : inferKeyThatKernelRejected(sent, refusal.why());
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
      refreshCachedElementsFromKernel(rest.stream().map(Element::key).toList());
    }
    return rest;
  }

  /**
   * Finds out which element of a batch the kernel rejected. Kernels without commit b53c11664250
   * (2022) do not name the element in their error. The caller therefore halves the batch and
   * retries until only one element remains.
   *
   * @return the element's key, or null if the batch had several elements
   * @throws IOException if the kernel appears to reject every element of this map
   */
  private @Nullable Bytes inferKeyThatKernelRejected(List<Element> sent, Refusal.Why why)
      throws IOException {
    if (sent.size() > 1) {
      return null;
    }
    if (why == Refusal.Why.FULL) {
      // Remember that the map is full, so that the remaining new elements are not sent. The kernel
      // would reject each of them in a separate transaction.
      isFull = true;
    } else if (why == Refusal.Why.OTHER && ++refusedInARow == MAX_REFUSED_IN_A_ROW) {
      throw new IOException("the kernel refuses to change map " + map.name() + ": " + why);
    }
    return sent.get(0).key();
  }

  private void checkNotCancelled() throws InterruptedException, FencedException {
    String where = "after " + done + " elements of map " + map.name();
    if (Thread.interrupted()) {
      throw new InterruptedException("the write was interrupted " + where);
    }
    if (!fence.holds()) {
      throw new FencedException("the write stopped " + where + ": " + fence.why());
    }
  }
}
