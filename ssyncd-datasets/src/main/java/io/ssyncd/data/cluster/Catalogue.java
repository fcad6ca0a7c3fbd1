package io.ssyncd.data.cluster;

import io.ssyncd.data.DataConfig;
import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.Retention;
import io.ssyncd.node.ClusterLink;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * All that the log has of a set. Only the leader writes it, whole each time.
 *
 * @param epoch of the leader that wrote it
 * @param live that leader
 * @param liveId by which it knows its live set from anything else at that place
 * @param origin how the set went live there, in words
 * @param generations oldest first; each descends from those before it. Never empty
 * @param copies of the other balancers
 */
record Catalogue(
    long epoch,
    String live,
    String liveId,
    String origin,
    List<Generation> generations,
    SortedMap<String, Copy> copies) {
  /**
   * What is known of a member's copy.
   *
   * @param holds its newest whole generation
   * @param diverged whether the live set does not descend from that
   * @param needs what it was offered last, and may hold by now; or what its way back starts at
   * @param seenMs when the member was last in reach
   */
  record Copy(
      @Nullable Generation holds, boolean diverged, @Nullable Generation needs, long seenMs) {
    /** Returns a replica from whose newest generation the live dataset descends. */
    static Copy notDiverged(@Nullable Generation held, @Nullable Generation needed, long seenMs) {
      return new Copy(held, /* diverged= */ false, needed, seenMs);
    }

    Stream<Generation> bases() {
      return Stream.concat(Stream.ofNullable(diverged ? null : holds), Stream.ofNullable(needs));
    }
  }

  Catalogue {
    generations = List.copyOf(generations);
    copies = Collections.unmodifiableSortedMap(new TreeMap<>(copies));
  }

  Generation newest() {
    return generations.get(generations.size() - 1);
  }

  /** The generations that the live set is known to descend from, kept or not. */
  Stream<Generation> line() {
    return Stream.concat(generations.stream(), copies.values().stream().flatMap(Copy::bases));
  }

  /** What other members' next differences start at. */
  Set<GenerationName> bases() {
    return copies.values().stream()
        .flatMap(Copy::bases)
        .map(Generation::name)
        .collect(Collectors.toSet());
  }

  /** The newest generation of the line that a member has whole; null if none. */
  @Nullable Generation heldBy(String member) {
    Copy copy = copies.get(member);
    return member.equals(live) ? newest() : copy == null || copy.diverged() ? null : copy.holds();
  }

  /** Whether the live member took it after the newest generation, and it is not committed yet. */
  boolean isPending(GenerationName name) {
    return name.epoch() == epoch && name.number() > newest().name().number();
  }

  /** With a new generation, or with the newest one found to be still current. */
  Catalogue with(Generation newest) {
    List<Generation> next = new ArrayList<>(generations.stream().filter(newest::isAfter).toList());
    next.add(newest);
    SortedMap<String, Copy> all = new TreeMap<>(copies);
    all.replaceAll(
        (member, copy) ->
            copy.holds() != null && copy.holds().name().equals(newest.name())
                ? new Copy(newest, copy.diverged(), copy.needs(), copy.seenMs())
                : copy);
    return new Catalogue(epoch, live, liveId, origin, next, all);
  }

  /** With a member's word of what it holds, and what it is offered. */
  Catalogue reported(
      String member, @Nullable Generation holds, @Nullable Generation offered, long nowMs) {
    Generation known =
        line()
            .filter(each -> holds != null && each.snapshot().equals(holds.snapshot()))
            .findFirst()
            .orElse(null);
    SortedMap<String, Copy> all = new TreeMap<>(copies);
    all.put(member, Copy.notDiverged(known, offered, nowMs));
    return new Catalogue(epoch, live, liveId, origin, generations, all);
  }

  /** In a new term of the member that has it live already. */
  Catalogue resumed(long inEpoch) {
    return new Catalogue(inEpoch, live, liveId, origin, generations, copies);
  }

  /** Live on a member, from a generation: later ones leave the line, and who has them diverged. */
  Catalogue takenOver(long inEpoch, String by, String id, Generation from, long nowMs) {
    SortedMap<String, Copy> all = new TreeMap<>(copies);
    all.put(live, Copy.notDiverged(from.isAfter(newest()) ? from : newest(), null, nowMs));
    all.remove(by);
    String text =
        "went live from generation "
            + from.name()
            + ", which was "
            + Math.max(0, nowMs - from.currentMs()) / 1000
            + " s old";
    if (newest().isAfter(from)) {
      text +=
          "; the newer generation "
              + newest().name()
              + " existed only on "
              + Stream.concat(Stream.of(live), copies.keySet().stream())
                  .filter(member -> !newest().isAfter(heldBy(member)))
                  .collect(Collectors.joining(", "));
    }
    all.replaceAll(
        (member, copy) -> {
          boolean ahead = copy.holds() != null && copy.holds().isAfter(from);
          boolean needsLater = copy.needs() != null && copy.needs().isAfter(from);
          return new Copy(
              copy.holds(),
              copy.diverged() || ahead,
              (ahead && !copy.diverged()) || needsLater ? from : copy.needs(),
              copy.seenMs());
        });
    return new Catalogue(inEpoch, by, id, text, generations, all).with(from);
  }

  /** Without members that have left, and without generations that nobody is to keep. */
  Catalogue retained(DataConfig config, List<ClusterLink.Member> members, long nowMs) {
    SortedMap<String, Copy> all = new TreeMap<>();
    Set<GenerationName> needed = new HashSet<>(Set.of(newest().name()));
    for (ClusterLink.Member member : members) {
      Copy copy = copies.get(member.name());
      if (copy != null) {
        long seenMs = member.reachable() ? nowMs : copy.seenMs();
        all.put(member.name(), new Copy(copy.holds(), copy.diverged(), copy.needs(), seenMs));
        if (nowMs - seenMs <= config.away().toMillis()) {
          copy.bases().forEach(base -> needed.add(base.name()));
        }
      }
    }
    Set<GenerationName> wanted = config.keep().select(generations);
    for (int i = generations.size() - 1;
        i >= 0 && needed.size() < Retention.MOST_GENERATIONS;
        i--) {
      if (wanted.contains(generations.get(i).name())) {
        needed.add(generations.get(i).name());
      }
    }
    return new Catalogue(
        epoch,
        live,
        liveId,
        origin,
        generations.stream().filter(each -> needed.contains(each.name())).toList(),
        all);
  }
}
