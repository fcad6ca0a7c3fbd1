package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.SnapshotRetention;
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
 * The metadata of one dataset in the Raft log. Only the leader writes it, and always replaces it
 * completely.
 *
 * @param epoch identifies the leader that wrote it, by the Raft log index at which its leadership
 *     began
 * @param liveMember the name of that leader, on which the dataset is live (writable)
 * @param liveDatasetId the ZFS GUID or btrfs UUID that distinguishes the live dataset from other
 *     data at the same location
 * @param origin a description of how the dataset went live
 * @param generations the retained snapshots, oldest first; each descends from the earlier ones.
 *     Never empty
 * @param replicas the replicas of the other balancers, by member name
 */
record DatasetCatalogue(
    long epoch,
    String liveMember,
    String liveDatasetId,
    String origin,
    List<Generation> generations,
    SortedMap<String, ReplicaState> replicas) {
  /**
   * The state of one member's replica, as recorded in the Raft log.
   *
   * @param newestComplete the newest snapshot that the member has received in full
   * @param diverged whether {@code newestComplete} is missing from the history of the leader's
   *     dataset, as can happen after a failover
   * @param offeredOrRollbackTarget the last snapshot that the leader offered for transfer, which
   *     the member may have pulled by now. For a diverged replica, this is instead the snapshot to
   *     which the replica must roll back.
   * @param lastContactMs when the member was last reachable
   */
  record ReplicaState(
      @Nullable Generation newestComplete,
      boolean diverged,
      @Nullable Generation offeredOrRollbackTarget,
      long lastContactMs) {
    static ReplicaState ofNonDivergedReplica(
        @Nullable Generation newestGeneration,
        @Nullable Generation offeredGeneration,
        long lastContactMs) {
      return new ReplicaState(
          newestGeneration, /* diverged= */ false, offeredGeneration, lastContactMs);
    }

    Stream<Generation> incrementalBases() {
      return Stream.concat(
          Stream.ofNullable(diverged ? null : newestComplete),
          Stream.ofNullable(offeredOrRollbackTarget));
    }
  }

  DatasetCatalogue {
    generations = List.copyOf(generations);
    replicas = Collections.unmodifiableSortedMap(new TreeMap<>(replicas));
  }

  Generation newestGeneration() {
    return generations.get(generations.size() - 1);
  }

  /**
   * Returns the known snapshots in the history of the leader's writable dataset. These are the
   * retained snapshots, plus already pruned snapshots that a replica still needs as the base of an
   * incremental transfer.
   */
  Stream<Generation> knownSnapshots() {
    return Stream.concat(
        generations.stream(), replicas.values().stream().flatMap(ReplicaState::incrementalBases));
  }

  /**
   * Returns the snapshots that the other members need as the base of their next incremental
   * transfer.
   */
  Set<GenerationName> baseSnapshotsNeededByReplicas() {
    return replicas.values().stream()
        .flatMap(ReplicaState::incrementalBases)
        .map(Generation::name)
        .collect(Collectors.toSet());
  }

  /**
   * Returns the newest snapshot that a member has completely. Returns null if the member has none,
   * or if its replica has diverged from the history of the leader's dataset.
   */
  @Nullable Generation newestCompleteGenerationOn(String member) {
    ReplicaState copy = replicas.get(member);
    return member.equals(liveMember)
        ? newestGeneration()
        : copy == null || copy.diverged() ? null : copy.newestComplete();
  }

  /**
   * Returns whether the leader that wrote this metadata took the given snapshot, but has not
   * committed it to the Raft log. Such a snapshot is from the same leadership (epoch) as this
   * metadata, and has a higher number than every snapshot listed here.
   */
  boolean isUncommittedSnapshot(GenerationName name) {
    return name.epoch() == epoch && name.number() > newestGeneration().name().number();
  }

  /**
   * Returns a copy of this dataset metadata that lists the given snapshot as the newest. An
   * existing entry for that snapshot is replaced, which lets the leader update {@link
   * Generation#lastConfirmedCurrentMs} while the data is unchanged.
   */
  DatasetCatalogue withNewestGeneration(Generation newest) {
    List<Generation> next = new ArrayList<>(generations.stream().filter(newest::isAfter).toList());
    next.add(newest);
    SortedMap<String, ReplicaState> all = new TreeMap<>(replicas);
    all.replaceAll(
        (member, copy) ->
            copy.newestComplete() != null && copy.newestComplete().name().equals(newest.name())
                ? new ReplicaState(
                    newest, copy.diverged(), copy.offeredOrRollbackTarget(), copy.lastContactMs())
                : copy);
    return new DatasetCatalogue(epoch, liveMember, liveDatasetId, origin, next, all);
  }

  /**
   * Returns a copy of this catalogue in which the given member's replica is recorded as not
   * diverged, with the given snapshots.
   *
   * @param newestComplete the newest snapshot that the member has received in full
   * @param offeredGeneration the snapshot that the leader now offers to the member for transfer
   */
  DatasetCatalogue withUpdatedReplicaState(
      String member,
      @Nullable Generation newestComplete,
      @Nullable Generation offeredGeneration,
      long nowMs) {
    Generation known =
        knownSnapshots()
            .filter(
                each -> newestComplete != null && each.snapshot().equals(newestComplete.snapshot()))
            .findFirst()
            .orElse(null);
    SortedMap<String, ReplicaState> all = new TreeMap<>(replicas);
    all.put(member, ReplicaState.ofNonDivergedReplica(known, offeredGeneration, nowMs));
    return new DatasetCatalogue(epoch, liveMember, liveDatasetId, origin, generations, all);
  }

  /**
   * Returns a copy of this catalogue in which only the epoch differs. Used when the member that
   * already has the writable dataset is elected leader again.
   *
   * @param newEpoch the Raft log index at which the new leadership began
   */
  DatasetCatalogue withEpoch(long newEpoch) {
    return new DatasetCatalogue(newEpoch, liveMember, liveDatasetId, origin, generations, replicas);
  }

  /**
   * Returns the dataset metadata after a failover in which {@code newLeader} makes {@code
   * promotedSnapshot} writable. Later snapshots are removed from the metadata, and replicas that
   * contain them are marked as diverged.
   *
   * @param newEpoch the Raft log index at which the new leadership began
   * @param newLiveDatasetId the ZFS GUID or btrfs UUID of the new writable dataset
   */
  DatasetCatalogue afterFailover(
      long newEpoch,
      String newLeader,
      String newLiveDatasetId,
      Generation promotedSnapshot,
      long nowMs) {
    SortedMap<String, ReplicaState> all = new TreeMap<>(replicas);
    all.put(
        liveMember,
        ReplicaState.ofNonDivergedReplica(
            promotedSnapshot.isAfter(newestGeneration()) ? promotedSnapshot : newestGeneration(),
            null,
            nowMs));
    all.remove(newLeader);
    String text =
        "went live from generation "
            + promotedSnapshot.name()
            + ", which was "
            + Math.max(0, nowMs - promotedSnapshot.lastConfirmedCurrentMs()) / 1000
            + " s old";
    if (newestGeneration().isAfter(promotedSnapshot)) {
      text +=
          "; the newer generation "
              + newestGeneration().name()
              + " existed only on "
              + Stream.concat(Stream.of(liveMember), replicas.keySet().stream())
                  .filter(member -> !newestGeneration().isAfter(newestCompleteGenerationOn(member)))
                  .collect(Collectors.joining(", "));
    }
    all.replaceAll(
        (member, copy) -> {
          boolean ahead =
              copy.newestComplete() != null && copy.newestComplete().isAfter(promotedSnapshot);
          boolean needsLater =
              copy.offeredOrRollbackTarget() != null
                  && copy.offeredOrRollbackTarget().isAfter(promotedSnapshot);
          return new ReplicaState(
              copy.newestComplete(),
              copy.diverged() || ahead,
              (ahead && !copy.diverged()) || needsLater
                  ? promotedSnapshot
                  : copy.offeredOrRollbackTarget(),
              copy.lastContactMs());
        });
    return new DatasetCatalogue(newEpoch, newLeader, newLiveDatasetId, text, generations, all)
        .withNewestGeneration(promotedSnapshot);
  }

  /**
   * Returns a copy of this catalogue after applying the retention policy. Expired snapshots are
   * omitted unless a replica needs them. Members that have left the cluster are also omitted.
   */
  DatasetCatalogue withRetentionPolicyApplied(
      DatasetReplicationConfig config, List<ClusterLink.Member> members, long nowMs) {
    SortedMap<String, ReplicaState> all = new TreeMap<>();
    Set<GenerationName> needed = new HashSet<>(Set.of(newestGeneration().name()));
    for (ClusterLink.Member member : members) {
      ReplicaState copy = replicas.get(member.name());
      if (copy != null) {
        long lastContactMs = member.reachable() ? nowMs : copy.lastContactMs();
        all.put(
            member.name(),
            new ReplicaState(
                copy.newestComplete(),
                copy.diverged(),
                copy.offeredOrRollbackTarget(),
                lastContactMs));
        if (nowMs - lastContactMs <= config.absentMemberRetention().toMillis()) {
          copy.incrementalBases().forEach(base -> needed.add(base.name()));
        }
      }
    }
    Set<GenerationName> wanted = config.retention().selectSnapshotsToKeep(generations);
    for (int i = generations.size() - 1;
        i >= 0 && needed.size() < SnapshotRetention.MAX_GENERATIONS;
        i--) {
      if (wanted.contains(generations.get(i).name())) {
        needed.add(generations.get(i).name());
      }
    }
    return new DatasetCatalogue(
        epoch,
        liveMember,
        liveDatasetId,
        origin,
        generations.stream().filter(each -> needed.contains(each.name())).toList(),
        all);
  }
}
