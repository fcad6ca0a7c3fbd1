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
 * Brings one map to what the cluster has for it: what is missing there or older is written, the
 * latest end first, and read back. What the cluster let go of after its last packet here goes;
 * other elements that it does not know stay.
 */
final class MapWrite {
  /** One lookup costs as much as listing so many elements. */
  static final int LOOKUP = 5;

  /** How often what seems to be off is looked at again. */
  private static final int LOOKS = 3;

  private final NftMaps maps;
  private final MapShape map;
  private final WriteOrder order;
  private final WantedElements wanted;
  private final Predicate<Bytes> seen;
  private final ScopeReport.Tally tally;

  /** The elements that are there, by their keys. */
  private final Map<Bytes, Element> there;

  private final List<Element> writes = new ArrayList<>();
  private final List<Bytes> dropped = new ArrayList<>();
  private int takenOut;

  /**
   * @param seen whether the source has seen an element there of late, and speaks: if it is gone
   *     somebody took it out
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
   * Writes, or says what a write would do.
   *
   * @param backends whether clients may be sent to these data
   * @return how many elements the map has then, at most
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
    // Who came back since the look stays.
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

  /** Adds what this write left in place to the sample, and takes out what it removed. */
  void update(ElementSample sample) {
    sample.update(there.values().stream().filter(each -> wanted.has(each.key())), dropped);
  }

  /** What a write would find: who is there already needs no room. */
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

  /** A listing may miss elements that are there: who seems to be taken out is asked for. */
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
        // The source forgets a key once its deletion is committed, so this check must come second.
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

  /** Whether the cluster let go of it; while the source speaks, this map is the truth. */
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

  /** Packets go on all the while: what they made of an element since is no mismatch. */
  private void readBack(ElementWriter writer) throws IOException {
    List<Element> written = writer.written();
    if (wanted.keys().isPresent() || written.size() * LOOKUP < there.size()) {
      writer.look(written.stream().map(Element::key).toList());
    } else if (!written.isEmpty()) {
      there.clear();
      maps.list(map, each -> there.put(each.key(), each));
    }
    // On a busy host the time of a look may be off: a second one is on the safe side.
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
