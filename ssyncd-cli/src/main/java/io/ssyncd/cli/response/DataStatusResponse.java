package io.ssyncd.cli.response;

import io.ssyncd.data.DatasetStatus;
import io.ssyncd.data.Generation;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** The response to {@code data status}. */
public record DataStatusResponse(int version, List<DatasetView> sets) {

  public static DataStatusResponse of(List<DatasetStatus> sets) {
    return new DataStatusResponse(1, sets.stream().map(DatasetView::of).toList());
  }

  /**
   * A dataset and its replicas.
   *
   * @param live the member on which the dataset is or was last writable; empty until replication
   *     has been started
   * @param serving whether the dataset is writable on the leader
   * @param origin how the dataset became writable
   * @param generations the dataset's ZFS or btrfs snapshots, oldest first
   * @param failing the members on which a dataset operation is failing
   * @param aside the names of the preserved copies on this host
   */
  public record DatasetView(
      String name,
      Optional<String> live,
      boolean serving,
      String origin,
      Optional<String> generation,
      List<DatasetSnapshotView> generations,
      List<DatasetReplica> copies,
      List<String> failing,
      List<String> aside,
      Optional<Long> freeBytes) {

    static DatasetView of(DatasetStatus dataset) {
      List<DatasetSnapshotView> snapshots =
          dataset.generations().stream().map(DatasetSnapshotView::of).toList();
      return new DatasetView(
          dataset.name(),
          Optional.ofNullable(dataset.liveMember()),
          dataset.serving(),
          dataset.origin(),
          snapshots.isEmpty()
              ? Optional.empty()
              : Optional.of(snapshots.get(snapshots.size() - 1).name()),
          snapshots,
          dataset.replicas().stream().map(DatasetReplica::of).toList(),
          dataset.failingMembers(),
          dataset.preservedCopies(),
          Optional.of(dataset.freeBytes()).filter(bytes -> bytes >= 0));
    }
  }

  public record DatasetSnapshotView(String name, String at) {

    static DatasetSnapshotView of(Generation snapshot) {
      return new DatasetSnapshotView(
          snapshot.name().toString(), Instant.ofEpochMilli(snapshot.takenMs()).toString());
    }
  }

  /**
   * One member's replica of a dataset.
   *
   * @param holds the name of the replica's newest snapshot
   */
  public record DatasetReplica(
      String member,
      boolean reachable,
      String state,
      Optional<String> holds,
      Optional<Long> ageSeconds,
      long bytesBehind) {

    static DatasetReplica of(DatasetStatus.Replica replica) {
      return new DatasetReplica(
          replica.member(),
          replica.reachable(),
          replica.state().name().toLowerCase(Locale.ROOT),
          Optional.ofNullable(replica.generation()).map(Object::toString),
          Optional.ofNullable(replica.timeSinceInSync()).map(Duration::toSeconds),
          replica.bytesBehind());
    }
  }
}
