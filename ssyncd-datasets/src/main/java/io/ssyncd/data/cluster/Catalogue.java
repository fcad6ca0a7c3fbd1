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
 * The state of one dataset in the Raft log. Only the leader writes it, and always replaces it
 * completely.
 *
 * @param epoch the epoch of the leader that wrote it
 * @param live the name of that leader, on which the dataset is live
 * @param liveId the ID that distinguishes the live dataset from other data at the same location
 * @param origin a description of how the dataset went live
 * @param generations the retained generations, oldest first; each descends from the earlier ones.
 *     Never empty
 * @param copies the replicas of the other balancers, by member name
 */
record Catalogue(
    long epoch,
    String live,
    String liveId,
    String origin,
    List<Generation> generations,
    SortedMap<String, Copy> copies) {
  /**
   * The recorded state of one member's replica.
   *
   * @param holds its newest complete generation
   * @param diverged whether the live dataset does not descend from that generation
   * @param needs the generation last offered to the member, which it may have by now, or the one to
   *     which a diverged replica must rewind
   * @param seenMs when the member was last reachable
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

  /**
   * Returns the known ancestors of the live dataset, including those that are no longer retained.
   */
  Stream<Generation> line() {
    return Stream.concat(generations.stream(), copies.values().stream().flatMap(Copy::bases));
  }

  /** Returns the generations at which the other members' next incremental transfers can start. */
  Set<GenerationName> bases() {
    return copies.values().stream()
        .flatMap(Copy::bases)
        .map(Generation::name)
        .collect(Collectors.toSet());
  }

  /**
   * Returns a member's newest complete generation, or null if the member has none or its replica
   * has diverged.
   */
  @Nullable Generation heldBy(String member) {
    Copy copy = copies.get(member);
    return member.equals(live) ? newest() : copy == null || copy.diverged() ? null : copy.holds();
  }

  /**
   * Returns whether the member with the live dataset took this snapshot, but has not yet committed
   * it to the Raft log.
   */
  boolean isPending(GenerationName name) {
    return name.epoch() == epoch && name.number() > newest().name().number();
  }

  /**
   * Returns a copy whose newest generation is the given one, which may be new or newly confirmed as
   * current.
   */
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

  /**
   * Returns a copy that records which generation a member holds and which one it is being offered.
   */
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

  /**
   * Returns a copy for a new leadership term of the member on which the dataset is already live.
   */
  Catalogue resumed(long inEpoch) {
    return new Catalogue(inEpoch, live, liveId, origin, generations, copies);
  }

  /**
   * Returns a copy in which the dataset is live on member {@code by}, starting from generation
   * {@code from}. Later generations are dropped, and replicas that contain them are marked as
   * diverged.
   */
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

  /**
   * Returns a copy without removed members, and without the generations that neither the retention
   * policy nor a replica needs.
   */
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
