package io.ssyncd.data.cluster;

import io.ssyncd.data.DataConfig;
import io.ssyncd.data.DataDriver;
import io.ssyncd.data.DataException;
import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.Snapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A set on this host's disk, held against its catalogue. On the set's thread. */
final class LocalSet {
  private static final Logger log = LoggerFactory.getLogger(LocalSet.class);

  final String name;
  final DataDriver disk;
  private final DataConfig config;

  LocalSet(String name, DataDriver disk, DataConfig config) {
    this.name = name;
    this.disk = disk;
    this.config = config;
  }

  /** The newest generation of the line that is whole here; null if there is none. */
  @Nullable Generation whole(Catalogue catalogue) throws IOException {
    List<Snapshot> held = disk.snapshots();
    return catalogue
        .line()
        .filter(each -> held.contains(each.snapshot()))
        .reduce((one, other) -> other.isAfter(one) ? other : one)
        .orElse(null);
  }

  /** Whether what the catalogue calls live is here, and not merely something at its place. */
  boolean hasLive(Catalogue catalogue) throws IOException {
    return catalogue.liveId().equals(disk.liveId());
  }

  Generation first(long epoch, long after) throws IOException {
    long nowMs = System.currentTimeMillis();
    long bytes = disk.snapshot(next(epoch, after, disk.snapshots()), null);
    return new Generation(head(disk.snapshots()).orElseThrow(), nowMs, nowMs, bytes);
  }

  /**
   * Returns the generation that equals the live dataset. It is new only if the data has changed.
   */
  Generation capture(Catalogue catalogue, SyncMode mode) throws IOException {
    long nowMs = System.currentTimeMillis();
    List<Snapshot> held = disk.snapshots();
    Generation last = pending(catalogue, held).orElse(catalogue.newest());
    Generation same = new Generation(last.snapshot(), last.takenMs(), nowMs, last.written());
    boolean whole = held.contains(last.snapshot()); // not after a part was renamed or destroyed
    if (whole && mode == SyncMode.ROUTINE && !disk.mayHaveChanged(last.name())) {
      return same;
    }
    GenerationName next = next(catalogue.epoch(), last.name().number(), held);
    boolean based = held.stream().anyMatch(each -> each.name().equals(last.name()));
    long bytes = disk.snapshot(next, based ? last.name() : null);
    if (whole && bytes == 0) {
      disk.prune(Set.of(next), catalogue.bases());
      return same;
    }
    return new Generation(
        head(disk.snapshots()).orElseThrow(), nowMs, nowMs, last.written() + bytes);
  }

  /** Gives up what the catalogue has live here; returns its last state, as far as that is here. */
  @Nullable Generation release(Catalogue catalogue) throws IOException {
    if (!hasLive(catalogue)) {
      retire(catalogue);
      return lastTaken(catalogue);
    }
    try {
      disk.takeDown(catalogue.epoch());
    } catch (DataException e) {
      log.warn(
          "Dataset {} could not be taken offline on this member. Further writes to it will not be"
              + " replicated; ssyncd will keep them in a separate local copy (a preserved copy)."
              + " Cause: {}",
          name,
          e.getMessage());
      return capture(catalogue, SyncMode.FORCED);
    }
    Generation last = capture(catalogue, SyncMode.FORCED);
    disk.shelve(catalogue.epoch());
    return last;
  }

  /** Of the member that was live: the last generation that it took, committed or not. */
  @Nullable Generation lastTaken(Catalogue catalogue) throws IOException {
    return pending(catalogue, disk.snapshots()).orElse(whole(catalogue));
  }

  /** Clears the live place. What was written there becomes a snapshot that no catalogue names. */
  void retire(Catalogue catalogue) throws IOException {
    if (disk.liveId() == null) {
      return;
    }
    disk.takeDown(catalogue.epoch());
    if (disk.liveId() != null) { // else the driver knew it for a stranger, and has set it aside
      List<Snapshot> held = disk.snapshots();
      GenerationName last = next(0, catalogue.newest().name().number(), held);
      if (disk.snapshot(last, head(held).map(Snapshot::name).orElse(null)) == 0) {
        disk.prune(Set.of(last), catalogue.bases());
      }
      disk.shelve(catalogue.epoch());
    }
  }

  /** Sets aside what the copy has after its last generation that the live set descends from. */
  void rejoin(Catalogue catalogue) throws IOException {
    List<Snapshot> held = disk.snapshots();
    Optional<Snapshot> common =
        head(held.stream().filter(each -> isInLine(each, catalogue)).toList());
    if (common.isEmpty() || pending(catalogue, held).isEmpty()) {
      rewind(held, common, catalogue);
    }
  }

  /** An id alone proves nothing, because btrfs snapshots with different contents can share one. */
  private static boolean isInLine(Snapshot held, Catalogue catalogue) {
    return catalogue
        .line()
        .map(Generation::snapshot)
        .anyMatch(each -> each.name().equals(held.name()) && each.id().equals(held.id()));
  }

  /** Readies a whole generation to go live; returns the id that it will have there. */
  String prepare(Generation from, Catalogue catalogue) throws IOException {
    rewind(disk.snapshots(), Optional.of(from.snapshot()), catalogue);
    return disk.prepare(from.name(), catalogue.epoch());
  }

  private void rewind(List<Snapshot> held, Optional<Snapshot> to, Catalogue catalogue)
      throws IOException {
    if (!head(held).equals(to)) {
      log.warn(
          "Dataset {}: moving {} out of the dataset into a preserved copy, which is not"
              + " replicated.",
          name,
          to.map(last -> "the local changes made after snapshot " + last.name())
              .orElse("all local data"));
      disk.rewind(to.map(Snapshot::name).orElse(null), catalogue.epoch());
    }
  }

  /** Success is not that two programs said so, but that the generation is here. */
  Generation pull(Offered offered, Catalogue catalogue) throws IOException {
    Generation generation = offered.generation();
    disk.pull(generation.name(), offered.offer(), catalogue.epoch());
    if (!disk.snapshots().contains(generation.snapshot())) {
      throw new IOException(
          "dataset snapshot " + generation.name() + " is incomplete after the transfer");
    }
    log.debug("Dataset {}: received generation {}.", name, generation.name());
    return generation;
  }

  /** Drops generations before a whole one that the catalogue names no more. */
  void prune(Catalogue catalogue, Generation whole) throws IOException {
    Set<GenerationName> gone = new HashSet<>(before(whole, disk.snapshots()));
    catalogue.generations().forEach(named -> gone.remove(named.name()));
    if (!gone.isEmpty()) {
      disk.prune(gone, catalogue.bases());
    }
  }

  /**
   * Below {@code min-free} the oldest generation goes, one each time, and no new one comes.
   *
   * @param reachable members whose bases stay: a full copy would cost them more
   */
  void requireSpace(Catalogue catalogue, Predicate<String> reachable) throws IOException {
    DataDriver.Facts facts = disk.facts();
    if (facts.freeBytes() >= facts.totalBytes() / 100 * config.minFreePercent()) {
      return;
    }
    Generation whole = whole(catalogue);
    List<Snapshot> held = disk.snapshots();
    List<GenerationName> spare = new ArrayList<>(whole == null ? List.of() : before(whole, held));
    catalogue.copies().entrySet().stream()
        .filter(copy -> reachable.test(copy.getKey()))
        .flatMap(copy -> copy.getValue().bases())
        .forEach(base -> spare.remove(base.name()));
    spare.sort(Comparator.comparing(catalogue.bases()::contains));
    for (GenerationName oldest : spare) {
      disk.prune(Set.of(oldest), catalogue.bases());
      if (disk.snapshots().size() < held.size()) {
        break;
      }
    }
    throw new DataException(
        DataException.Reason.FULL,
        facts.freeBytes() / 1_000_000
            + " MB of free space is less than data.min-free. Old snapshots are being deleted, and"
            + " replication is paused. If you delete files, the latest snapshots still hold their"
            + " data. To free that space, run ssyncdctl data snapshot and ssyncdctl data pull");
  }

  private static List<GenerationName> before(Generation whole, List<Snapshot> held) {
    return held.subList(0, Math.max(0, held.indexOf(whole.snapshot()))).stream()
        .map(Snapshot::name)
        .toList();
  }

  /** When it was taken is not known any more: it counts as no younger than the one before. */
  private static Optional<Generation> pending(Catalogue catalogue, List<Snapshot> held) {
    Generation before = catalogue.newest();
    return head(held)
        .filter(last -> catalogue.isPending(last.name()))
        .map(
            last -> new Generation(last, before.currentMs(), before.currentMs(), before.written()));
  }

  private static GenerationName next(long epoch, long after, List<Snapshot> held) {
    return new GenerationName(
        epoch, held.stream().mapToLong(each -> each.name().number()).reduce(after, Math::max) + 1);
  }

  private static Optional<Snapshot> head(List<Snapshot> held) {
    return held.stream().reduce((older, newer) -> newer);
  }
}
