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

/**
 * Reconciles a dataset on the local disk with its catalogue in the Raft log. Runs on the dataset's
 * thread.
 */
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

  /**
   * Returns the newest generation of the live dataset's history that is complete on this disk, or
   * null if there is none.
   */
  @Nullable Generation whole(Catalogue catalogue) throws IOException {
    List<Snapshot> held = disk.snapshots();
    return catalogue
        .line()
        .filter(each -> held.contains(each.snapshot()))
        .reduce((one, other) -> other.isAfter(one) ? other : one)
        .orElse(null);
  }

  /**
   * Returns whether the data at the live location has the ID that the catalogue records for the
   * live dataset.
   */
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
    boolean whole =
        held.contains(
            last
                .snapshot()); // The last generation is incomplete if a child dataset was renamed or
                              // destroyed since.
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

  /**
   * Takes the live dataset offline for a new leader. Returns its final generation, or null if this
   * disk has none.
   */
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

  /**
   * Returns the last generation that this member took while the dataset was live here, whether
   * committed or not.
   */
  @Nullable Generation lastTaken(Catalogue catalogue) throws IOException {
    return pending(catalogue, disk.snapshots()).orElse(whole(catalogue));
  }

  /**
   * Takes any dataset at the live location offline. Its remaining changes are saved in a snapshot
   * that is not recorded in the catalogue.
   */
  void retire(Catalogue catalogue) throws IOException {
    if (disk.liveId() == null) {
      return;
    }
    disk.takeDown(catalogue.epoch());
    if (disk.liveId()
        != null) { // If the live location is empty now, the driver found unrelated data there and
                   // made it a
      // preserved copy.
      List<Snapshot> held = disk.snapshots();
      GenerationName last = next(0, catalogue.newest().name().number(), held);
      if (disk.snapshot(last, head(held).map(Snapshot::name).orElse(null)) == 0) {
        disk.prune(Set.of(last), catalogue.bases());
      }
      disk.shelve(catalogue.epoch());
    }
  }

  /**
   * Rewinds the replica to its last generation that is an ancestor of the live dataset. Later data
   * becomes a preserved copy.
   */
  void rejoin(Catalogue catalogue) throws IOException {
    List<Snapshot> held = disk.snapshots();
    Optional<Snapshot> common =
        head(held.stream().filter(each -> isInLine(each, catalogue)).toList());
    if (common.isEmpty() || pending(catalogue, held).isEmpty()) {
      rewind(held, common, catalogue);
    }
  }

  /**
   * Returns whether a snapshot is an ancestor of the live dataset. The name must match too, because
   * btrfs snapshots with different contents can share an ID.
   */
  private static boolean isInLine(Snapshot held, Catalogue catalogue) {
    return catalogue
        .line()
        .map(Generation::snapshot)
        .anyMatch(each -> each.name().equals(held.name()) && each.id().equals(held.id()));
  }

  /**
   * Prepares a complete generation to become the live dataset, and returns the ID that the live
   * dataset will have.
   */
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

  /**
   * Pulls a generation, and verifies that it is complete on disk instead of trusting the exit codes
   * of the send and receive commands.
   */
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

  /**
   * Deletes the snapshots that are older than the given complete generation and are no longer
   * listed in the catalogue.
   */
  void prune(Catalogue catalogue, Generation whole) throws IOException {
    Set<GenerationName> gone = new HashSet<>(before(whole, disk.snapshots()));
    catalogue.generations().forEach(named -> gone.remove(named.name()));
    if (!gone.isEmpty()) {
      disk.prune(gone, catalogue.bases());
    }
  }

  /**
   * If free space is below {@code min-free}, deletes one old generation and throws, so that no new
   * generation is added.
   *
   * @param reachable selects the members whose incremental bases are kept, to spare them a full
   *     copy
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

  /**
   * Returns the newest snapshot if it was taken but never committed. Its creation time is unknown,
   * so it gets the time of the previous generation.
   */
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
