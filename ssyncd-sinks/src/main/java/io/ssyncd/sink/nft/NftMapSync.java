package io.ssyncd.sink.nft;

import io.ssyncd.node.FencedException;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.SessionKey;
import io.ssyncd.sink.nft.NftBackendSets.Origin;
import io.ssyncd.sink.nft.NftBackendSets.ValidBackends;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftEntry;
import io.ssyncd.source.nft.NftMaps;
import io.ssyncd.source.start.ProxyStart;
import io.ssyncd.table.Staleness;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Synchronizes one nftables map with the replicated state. Missing and outdated elements are
 * written, latest expiry first, and then verified. An element is removed if it was deleted from the
 * replicated state after its last local packet, or if nftlb lacks its backend. Other elements that
 * exist only locally are kept.
 *
 * <p>A standby removes the elements of a backend that it has lost, but they stay in the replicated
 * state. They are restored when the backend returns, unless their clients have another backend by
 * then.
 */
final class NftMapSync {
  /** Looking up one element costs about as much as listing this many elements. */
  static final int LOOKUP_COST_RATIO = 5;

  /**
   * The number of times that a written element is read again, if it differs from the expected one,
   * before it counts as a mismatch.
   */
  private static final int MAX_RECHECKS = 3;

  private final NftMaps maps;
  private final MapShape map;
  private final WriteOrder order;
  private final NftDesiredElements wanted;
  private final Predicate<Bytes> seenByPoller;
  private final Set<SessionKey> restoredWithoutQuorum;
  private final ScopeReport.Tally tally;

  /** The elements that were found in the kernel's map, by key. */
  private final Map<Bytes, Element> existing;

  private final List<Element> writes = new ArrayList<>();
  private final List<Bytes> dropped = new ArrayList<>();
  private final Set<Bytes> removedForUnknownBackend = new HashSet<>();
  private int deletedLocally;

  /**
   * @param seenByPoller tests whether the poller, which scans the map for changes to replicate,
   *     found a key in its last scan. It is false if this host is not polling the map. If the
   *     poller found a key that is now missing, the element was deleted on this host
   */
  NftMapSync(
      NftMaps maps,
      MapShape map,
      WriteOrder order,
      NftDesiredElements wanted,
      Predicate<Bytes> seenByPoller,
      Set<SessionKey> restoredWithoutQuorum,
      ScopeReport.Tally tally) {
    this.maps = maps;
    this.map = map;
    this.order = order;
    this.wanted = wanted;
    this.seenByPoller = seenByPoller;
    this.restoredWithoutQuorum = restoredWithoutQuorum;
    this.tally = tally;
    this.existing = new HashMap<>(2 * wanted.allElements().size());
  }

  /**
   * Performs the write, or only reports the planned changes in a dry run.
   *
   * @return an upper bound on the number of elements in the map afterwards
   */
  int syncMap(ValidBackends backends, ProxyStart start)
      throws IOException, InterruptedException, FencedException {
    NftElementWriter writer = new NftElementWriter(maps, map, order.fence(), existing);
    if (start.awaitsRestore()) {
      writer.replaceEvenIfNewer(
          (replicated, local) ->
              backends.accepts(replicated.data())
                  && ProvisionalNftElements.isProvisional(start, map, local, replicated));
    }
    loadExistingElements(writer);
    if (backends.isFromNftlb()) {
      removeElementsWithUnknownBackend(backends, writer);
    }
    planElementWritesAndRemovals(backends, writer);
    if (deletedLocally > 0) {
      tally.note(
          deletedLocally
              + " elements were deleted from the local map by a user or another program. ssyncd"
              + " replicates these deletions, so the elements are not restored.");
    }
    if (order.dryRun()) {
      return finishDryRun();
    }
    // Read each element from the kernel again before removing it. An element must stay if its
    // client has sent a packet since the removal was planned.
    writer.refreshCachedElementsFromKernel(dropped);
    dropped.removeIf(
        key -> {
          Element current = existing.get(key);
          return current == null || !shouldApplyReplicatedDeletion(current);
        });
    tally.removed(writer.remove(dropped));
    writer.writeElementsToKernel(
        writes, !order.isStandbySync() || order.allowsConcurrentClientTraffic());
    tally
        .unchanged(writer.skippedBecauseUpToDateCount())
        .refused(
            Reason.EXPIRED,
            writer.skippedBecauseExpiredCount(),
            "the elements expired before they could be written")
        .refused(Reason.TABLE_FULL, writer.skippedBecauseMapFullCount(), mapFullMessage());
    writer
        .failureReasonsByElement()
        .forEach((element, why) -> tally.mismatched(describe(element, why)));
    verifyWrittenElements(writer);
    return existing.size();
  }

  /**
   * Updates the sample that is used to detect lost elements: adds the replicated elements that are
   * now in the map, and drops the deleted ones.
   */
  void updateSampleOfWrittenElements(NftWrittenElementSample sample) {
    List<Bytes> removed = new ArrayList<>(dropped);
    removed.addAll(removedForUnknownBackend);
    sample.updateSampleAfterWrite(
        existing.values().stream().filter(each -> wanted.containsKey(each.key())), removed);
  }

  /**
   * Completes a dry run. Adds to the report how many elements would be written, how many would be
   * removed, and how many would not fit into the map.
   *
   * @return the number of elements that the map would hold if it had no size limit
   */
  private int finishDryRun() {
    int staying = existing.size() - dropped.size();
    int missing = (int) writes.stream().filter(this::isMissingFromKernelMap).count();
    int freeSlots = map.size() == 0 ? missing : Math.max(0, map.size() - staying);
    int over = Math.max(0, missing - freeSlots);
    tally
        .applied(writes.size() - over)
        .removed(dropped.size())
        .refused(Reason.TABLE_FULL, over, mapFullMessage());
    return staying + missing;
  }

  private String mapFullMessage() {
    return "the map is limited to "
        + map.size()
        + " elements, so ssyncd writes only the elements that expire last";
  }

  /**
   * Reads the nftables map's current elements from the kernel.
   *
   * <p>The kernel's listing can omit elements that exist, and an omission must not be mistaken for
   * a deletion. This method therefore looks up by key each replicated element that seems to have
   * disappeared since the last poll of the map.
   */
  private void loadExistingElements(NftElementWriter writer) throws IOException {
    Optional<Collection<Bytes>> keys = wanted.keysToLookUpInKernel();
    if (keys.isPresent()) {
      writer.refreshCachedElementsFromKernel(keys.get());
      return;
    }
    maps.list(map, each -> existing.put(each.key(), each));
    writer.refreshCachedElementsFromKernel(
        wanted.allElements().stream()
            .map(Element::key)
            .filter(key -> !existing.containsKey(key) && seenByPoller.test(key))
            .toList());
  }

  private boolean isUpToDate(Element expectedElement, NftElementWriter writer) {
    Element current = existing.get(expectedElement.key());
    return current != null && writer.isUpToDate(expectedElement, current);
  }

  private boolean isMissingFromKernelMap(Element expectedElement) {
    return !existing.containsKey(expectedElement.key());
  }

  /**
   * Removes the elements whose backend nftlb lacks on this host, so that their clients are balanced
   * again. This precedes the planning, which may restore such a client with another backend.
   */
  private void removeElementsWithUnknownBackend(ValidBackends backends, NftElementWriter writer)
      throws IOException, InterruptedException, FencedException {
    for (Element current : existing.values()) {
      if (!backends.accepts(current.data()) && mayRemove(current, backends.origin())) {
        removedForUnknownBackend.add(current.key());
        recordDryRunAction("remove", current, () -> "nftlb's rules on this host lack the backend");
      }
    }
    tally.removed(
        order.dryRun() ? removedForUnknownBackend.size() : writer.remove(removedForUnknownBackend));
    removedForUnknownBackend.forEach(existing::remove);
  }

  private boolean mayRemove(Element current, Origin origin) {
    // An element without a timeout is configuration. The leader's background writes keep the
    // elements that it replicates, because a brief outage of a backend would otherwise delete its
    // sessions on all members.
    if (current.endMs() == 0 || (order.isStandbySync() && seenByPoller.test(current.key()))) {
      return false;
    }
    // In dsr mode, removing the element of an active client would cut its connections to a draining
    // backend.
    return origin != Origin.NFTLB_DSR
        || order.targetsIdleStandby()
        || wanted.expiresNoEarlierThan(current);
  }

  private void planElementWritesAndRemovals(ValidBackends backends, NftElementWriter writer) {
    long now = HostClock.system().unsteppedMillis();
    int known = 0;
    for (Element each : wanted.allElements()) {
      Element current = existing.get(each.key());
      known += current == null ? 0 : 1;
      if (current != null && writer.isUpToDate(each, current)) {
        tally.unchanged(1);
      } else if (each.endMs() <= now) {
        tally.refused(Reason.EXPIRED, () -> "the element has expired");
      } else if (current == null
          && seenByPoller.test(each.key())
          && !removedForUnknownBackend.contains(each.key())) {
        deletedLocally++;
      } else if (current == null && wanted.wasDeletedInClusterDuringWrite(each, now)) {
        // Do not restore an element that was deleted from the replicated state during this write.
        // Keep this check after the seenByPoller check. That check detects a deletion on this host
        // until Raft commits it, and this check detects it afterwards. In the opposite order, a
        // deletion that commits between the two checks would be missed.
        tally.unchanged(1);
      } else if (!backends.accepts(each.data())) {
        tally.refused(
            Reason.UNKNOWN_BACKEND, () -> map.data().text(map.data().swapMarks(each.data())));
      } else if (current != null && current.endMs() > each.endMs()) {
        // A provisional element gets the replicated backend, but its client's last packet counts.
        writes.add(new Element(each.key(), each.data(), current.timeoutMs(), current.endMs()));
      } else {
        writes.add(each);
      }
    }
    writes.sort(Comparator.comparingLong(Element::endMs).reversed());
    for (Element each : writes) {
      recordDryRunAction(
          "write", each, () -> describeWhyElementNeedsWriting(existing.get(each.key())));
    }
    if (known == existing.size()) {
      return;
    }
    for (Element current : existing.values()) {
      if (current.endMs() == 0 || wanted.containsKey(current.key())) {
        continue;
      }
      if (shouldApplyReplicatedDeletion(current)) {
        dropped.add(current.key());
        recordDryRunAction(
            "remove",
            current,
            () ->
                "the element was deleted from the replicated state, and the client has not"
                    + " used this host since then");
      } else {
        tally.extra(1);
        recordDryRunAction("leave", current, () -> "the element is not in the replicated state");
      }
    }
  }

  /**
   * Returns whether a leftover must be removed. A host that may serve clients keeps an element that
   * may belong to an unreplicated client, or that its poller replicates, unless ssyncd restored it.
   */
  private boolean shouldApplyReplicatedDeletion(Element current) {
    NftEntry local = NftEntry.of(map, current, HostClock.system().unsteppedMillis());
    Staleness staleness = wanted.judge(local);
    return (staleness.wasDeletedSinceUse() && !seenByPoller.test(current.key()))
        || (staleness.isLeftover()
            && (order.targetsIdleStandby()
                || restoredWithoutQuorum.contains(local.toRecord().key())));
  }

  private void recordDryRunAction(String action, Element element, Supplier<String> why) {
    if (order.dryRun()) {
      tally.planned(action, () -> describe(element, why.get()));
    }
  }

  private String describe(Element element, String remark) {
    return NftElementFormatter.formatElement(map, element) + ": " + remark;
  }

  private String describeWhyElementNeedsWriting(@Nullable Element localElement) {
    return localElement == null
        ? "the element is missing from the local map"
        : "the local element ("
            + NftElementFormatter.formatValue(map, localElement)
            + ") is older than the replicated one, or was created before the restore";
  }

  /**
   * Verifies the written elements. An element that a packet has refreshed since the write does not
   * count as a mismatch.
   */
  private void verifyWrittenElements(NftElementWriter writer) throws IOException {
    List<Element> written = writer.writtenElements();
    if (wanted.keysToLookUpInKernel().isPresent()
        || written.size() * LOOKUP_COST_RATIO < existing.size()) {
      writer.refreshCachedElementsFromKernel(written.stream().map(Element::key).toList());
    } else if (!written.isEmpty()) {
      existing.clear();
      maps.list(map, each -> existing.put(each.key(), each));
    }
    // Read an element again if it seems to differ from what was written. The kernel reports only
    // the remaining lifetime, from which ssyncd computes the expiry time. A slow lookup on a busy
    // host makes that time inaccurate.
    for (int rechecks = 0; rechecks < MAX_RECHECKS; rechecks++) {
      List<Bytes> off =
          written.stream().filter(each -> !isUpToDate(each, writer)).map(Element::key).toList();
      writer.refreshCachedElementsFromKernel(off);
    }
    for (Element each : written) {
      Element current = existing.get(each.key());
      if (isUpToDate(each, writer)) {
        tally.applied(1);
      } else if (current != null) {
        tally.mismatched(
            describe(
                each,
                "after the write, the map has " + NftElementFormatter.formatValue(map, current)));
      } else if (each.endMs() <= HostClock.system().unsteppedMillis()) {
        tally.refused(Reason.EXPIRED, () -> "the element has expired");
      } else {
        tally.mismatched(describe(each, "the element is missing from the map after the write"));
      }
    }
  }
}
