package io.ssyncd.sink.nft;

import io.ssyncd.node.FencedException;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftMaps;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Synchronizes one nftables map with the replicated state. Missing and outdated elements are
 * written, latest expiry first, and then verified. An element is removed if it was deleted from the
 * replicated state after its last local packet. Other elements that exist only locally are kept.
 */
final class MapWrite {
  /** Looking up one element costs about as much as listing this many elements. */
  static final int LOOKUP = 5;

  /**
   * How often an element that does not match after the write is read again before it counts as a
   * mismatch.
   */
  private static final int LOOKS = 3;

  private final NftMaps maps;
  private final MapShape map;
  private final WriteOrder order;
  private final WantedElements wanted;
  private final Predicate<Bytes> seen;
  private final ScopeReport.Tally tally;

  /** The elements that were found in the kernel's map, by key. */
  private final Map<Bytes, Element> there;

  private final List<Element> writes = new ArrayList<>();
  private final List<Bytes> dropped = new ArrayList<>();
  private int takenOut;

  /**
   * Prepares the write of one map.
   *
   * @param seen tests whether the running poller saw a key in its last scan; if such a key is now
   *     missing, it was deleted locally
   */
  MapWrite(
      NftMaps maps,
      MapShape map,
      WriteOrder order,
      WantedElements wanted,
      Predicate<Bytes> seen,
      ScopeReport.Tally tally) {
    this.maps = maps;
    this.map = map;
    this.order = order;
    this.wanted = wanted;
    this.seen = seen;
    this.tally = tally;
    this.there = new HashMap<>(2 * wanted.all().size());
  }

  /**
   * Performs the write, or only reports the planned changes in a dry run.
   *
   * @param backends tests whether a map value is a valid backend
   * @return an upper bound on the number of elements in the map afterwards
   */
  int run(Predicate<Bytes> backends) throws IOException, InterruptedException, FencedException {
    ElementWriter writer = new ElementWriter(maps, map, order.fence(), there);
    look(writer);
    plan(backends);
    if (takenOut > 0) {
      tally.note(
          takenOut
              + " elements were deleted from the local map by a user or another program. ssyncd"
              + " replicates these deletions, so the elements are not restored.");
    }
    if (order.dryRun()) {
      return foresee();
    }
    // Read the elements again, and keep those whose client has returned since the first read.
    writer.look(dropped);
    dropped.removeIf(
        key -> {
          Element here = there.get(key);
          return here == null || !isDropped(here);
        });
    tally.removed(writer.remove(dropped));
    writer.put(writes, !order.routine() || order.serving());
    tally
        .unchanged(writer.inPlace())
        .refused(
            Reason.EXPIRED, writer.expired(), "the elements expired before they could be written")
        .refused(Reason.TABLE_FULL, writer.full(), whyFull());
    writer
        .failed()
        .forEach((element, why) -> tally.mismatched(ElementText.of(map, element) + ": " + why));
    readBack(writer);
    return there.size();
  }

  /**
   * Adds the replicated elements that are now in the map to the sample, and removes the deleted
   * ones from it.
   */
  void update(ElementSample sample) {
    sample.update(there.values().stream().filter(each -> wanted.has(each.key())), dropped);
  }

  /**
   * Reports the expected result of a dry run, and returns the number of elements that the map would
   * need to hold. Replacing an existing element needs no free space.
   */
  private int foresee() {
    int staying = there.size() - dropped.size();
    int missing = (int) writes.stream().filter(this::isNew).count();
    int room = map.size() == 0 ? missing : Math.max(0, map.size() - staying);
    int over = Math.max(0, missing - room);
    tally
        .applied(writes.size() - over)
        .removed(dropped.size())
        .refused(Reason.TABLE_FULL, over, whyFull());
    return staying + missing;
  }

  private String whyFull() {
    return "the map is limited to "
        + map.size()
        + " elements, so ssyncd writes only the elements that expire last";
  }

  /**
   * Reads the map's current elements. A listing can miss elements, so keys that appear to have been
   * deleted are also looked up individually.
   */
  private void look(ElementWriter writer) throws IOException {
    Optional<Collection<Bytes>> keys = wanted.keys();
    if (keys.isPresent()) {
      writer.look(keys.get());
      return;
    }
    maps.list(map, each -> there.put(each.key(), each));
    writer.look(
        wanted.all().stream()
            .map(Element::key)
            .filter(key -> !there.containsKey(key) && seen.test(key))
            .toList());
  }

  private boolean isInPlace(Element each) {
    Element here = there.get(each.key());
    return here != null && ElementWriter.isInPlace(each, here);
  }

  private boolean isNew(Element each) {
    return !there.containsKey(each.key());
  }

  private void plan(Predicate<Bytes> backends) {
    long now = System.currentTimeMillis();
    int known = 0;
    for (Element each : wanted.all()) {
      Element here = there.get(each.key());
      known += here == null ? 0 : 1;
      if (here != null && ElementWriter.isInPlace(each, here)) {
        tally.unchanged(1);
      } else if (each.endMs() <= now) {
        tally.refused(Reason.EXPIRED, () -> "the element has expired");
      } else if (here == null && seen.test(each.key())) {
        takenOut++;
      } else if (here == null && wanted.isDeletedMeanwhile(each, now)) {
        // The poller forgets a key once its deletion is committed, so this check must follow the
        // check of the poller's keys.
        tally.unchanged(1);
      } else if (!backends.test(each.data())) {
        tally.refused(
            Reason.UNKNOWN_BACKEND, () -> map.data().text(map.data().swapMarks(each.data())));
      } else {
        writes.add(each);
      }
    }
    writes.sort(Comparator.comparingLong(Element::endMs).reversed());
    for (Element each : writes) {
      planned("write", () -> ElementText.of(map, each) + ": " + because(there.get(each.key())));
    }
    if (known == there.size()) {
      return;
    }
    for (Element here : there.values()) {
      if (here.endMs() == 0 || wanted.has(here.key())) {
        continue;
      }
      if (isDropped(here)) {
        dropped.add(here.key());
        planned(
            "remove",
            () ->
                ElementText.of(map, here)
                    + ": the element was deleted from the replicated state, and the client has not"
                    + " used this host since then");
      } else {
        tally.extra(1);
        planned(
            "leave",
            () -> ElementText.of(map, here) + ": the element is not in the replicated state");
      }
    }
  }

  /**
   * Returns whether a local element should be removed because it was deleted from the replicated
   * state. An element that the running poller has seen is kept, because the local map is then
   * authoritative.
   */
  private boolean isDropped(Element here) {
    return !seen.test(here.key()) && wanted.isDropped(here, System.currentTimeMillis());
  }

  private void planned(String verb, Supplier<String> element) {
    if (order.dryRun()) {
      tally.planned(verb, element);
    }
  }

  private String because(@Nullable Element here) {
    return here == null
        ? "the element is missing from the local map"
        : "the local element ("
            + ElementText.value(map, here)
            + ") is older than the replicated one";
  }

  /**
   * Verifies the written elements. An element that a packet has refreshed since the write does not
   * count as a mismatch.
   */
  private void readBack(ElementWriter writer) throws IOException {
    List<Element> written = writer.written();
    if (wanted.keys().isPresent() || written.size() * LOOKUP < there.size()) {
      writer.look(written.stream().map(Element::key).toList());
    } else if (!written.isEmpty()) {
      there.clear();
      maps.list(map, each -> there.put(each.key(), each));
    }
    // On a busy host, a slow lookup can distort the computed expiry time, so read apparent
    // mismatches again.
    for (int looks = 0; looks < LOOKS; looks++) {
      List<Bytes> off =
          written.stream().filter(each -> !isInPlace(each)).map(Element::key).toList();
      writer.look(off);
    }
    for (Element each : written) {
      Element here = there.get(each.key());
      if (isInPlace(each)) {
        tally.applied(1);
      } else if (here != null) {
        tally.mismatched(
            ElementText.of(map, each)
                + ": after the write, the map has "
                + ElementText.value(map, here));
      } else if (each.endMs() <= System.currentTimeMillis()) {
        tally.refused(Reason.EXPIRED, () -> "the element has expired");
      } else {
        tally.mismatched(
            ElementText.of(map, each) + ": the element is missing from the map after the write");
      }
    }
  }
}
