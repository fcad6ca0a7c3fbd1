package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetDriver;
import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetStatus;
import io.ssyncd.data.DatasetStatus.State;
import io.ssyncd.data.Generation;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Builds dataset status and warnings from the Raft log, the members' status messages and the local
 * workers.
 */
record DatasetStatusView(DatasetClusterAccess cluster, Map<String, DatasetWorker> workers) {
  private static final Duration ADVANCE_WARNING = Duration.ofDays(1);
  private static final int MAX_NAMED = 5;

  /** Returns the names of the datasets on this member and on all reachable balancers. */
  SortedSet<String> datasetNames() {
    SortedSet<String> names = new TreeSet<>();
    cluster.config.sets().forEach(set -> names.add(set.name()));
    cluster.nonWitnessMembers().stream()
        .filter(ClusterLink.Member::reachable)
        .flatMap(each -> cluster.lastReportedStatus(each.name()).stream())
        .forEach(memberStatus -> names.addAll(memberStatus.stateByDatasetName().keySet()));
    return names;
  }

  /** Returns whether the dataset is writable on the current leader. */
  boolean isLiveOnLeader(String set) {
    DatasetCatalogue catalogue = cluster.snapshotCatalogueOf(set);
    return catalogue != null
        && catalogue.epoch() == cluster.epoch()
        && cluster.isReachable(catalogue.liveMember())
        && datasetStateOn(catalogue.liveMember(), set)
            .filter(DatasetMemberStatus.LocalCopyState::live)
            .isPresent();
  }

  /**
   * Returns whether the leader's copy of the dataset has nested mounts or subvolumes that are not
   * replicated.
   */
  boolean leaderHasUnreplicatedParts(String set, DatasetCatalogue catalogue) {
    return cluster.isReachable(catalogue.liveMember())
        && datasetStateOn(catalogue.liveMember(), set)
            .filter(DatasetMemberStatus.LocalCopyState::hasUnreplicatedParts)
            .isPresent();
  }

  DatasetStatus status(String set) {
    Optional<DatasetCatalogue> catalogue = Optional.ofNullable(cluster.snapshotCatalogueOf(set));
    Optional<DatasetWorker> worker = Optional.ofNullable(workers.get(set));
    return new DatasetStatus(
        set,
        catalogue.map(DatasetCatalogue::liveMember).orElse(null),
        isLiveOnLeader(set),
        cluster.nonWitnessMembers().stream()
            .filter(ClusterLink.Member::reachable)
            .map(ClusterLink.Member::name)
            .filter(
                member ->
                    datasetStateOn(member, set)
                        .filter(DatasetMemberStatus.LocalCopyState::failing)
                        .isPresent())
            .toList(),
        catalogue.map(DatasetCatalogue::origin).orElse(""),
        catalogue.map(DatasetCatalogue::generations).orElse(List.of()),
        catalogue.map(its -> replicaStatuses(set, its)).orElse(List.of()),
        diskStatus(set).preservedCopies(),
        diskStatus(set).freeBytes(),
        worker.map(its -> its.replicaUpdater.pulledBytes.sum()).orElse(0L),
        worker.map(its -> its.failures.sum()).orElse(0L));
  }

  private List<DatasetStatus.Replica> replicaStatuses(String set, DatasetCatalogue catalogue) {
    return cluster.nonWitnessMembers().stream()
        .filter(member -> !member.name().equals(catalogue.liveMember()))
        .map(member -> replicaStatus(set, catalogue, member))
        .toList();
  }

  private DatasetStatus.Replica replicaStatus(
      String set, DatasetCatalogue catalogue, ClusterLink.Member member) {
    DatasetCatalogue.ReplicaState copy = catalogue.replicas().get(member.name());
    Generation newest = catalogue.newest();
    boolean lost =
        datasetStateOn(member.name(), set)
            .filter(DatasetMemberStatus.LocalCopyState::failingWithoutSnapshot)
            .isPresent();
    if (copy == null || copy.newestComplete() == null || lost) {
      return new DatasetStatus.Replica(
          member.name(), member.reachable(), State.NONE, null, null, newest.totalWrittenBytes());
    }
    Generation heldGeneration = copy.newestComplete();
    Generation common = copy.incrementalBases().findFirst().orElse(heldGeneration);
    return new DatasetStatus.Replica(
        member.name(),
        member.reachable(),
        copy.diverged()
            ? State.DIVERGED
            : newest.isAfter(heldGeneration) ? State.BEHIND : State.SAME,
        heldGeneration.name(),
        elapsedSince(common.lastConfirmedCurrentMs()),
        Math.max(0, newest.totalWrittenBytes() - common.totalWrittenBytes()));
  }

  List<Warning> warnings(String set) {
    List<Warning> all = new ArrayList<>(localWarnings(set));
    for (ClusterLink.Member member : cluster.nonWitnessMembers()) {
      if (member.reachable() && datasetStateOn(member.name(), set).isEmpty()) {
        all.add(
            WarningCatalogue.DATA_DIFFER.createWarning(
                member.name() + " does not have dataset " + set + " in data.sets",
                WarningField.MEMBER.withValue(member.name())));
      } else if (member.reachable()
          && !member.self()
          && datasetStateOn(member.name(), set)
              .filter(DatasetMemberStatus.LocalCopyState::failing)
              .isPresent()) {
        all.add(
            WarningCatalogue.DATA_BEHIND.createWarning(
                "dataset "
                    + set
                    + ": replication is failing on "
                    + member.name()
                    + ". Run ssyncdctl status on that member to see the cause",
                WarningField.MEMBER.withValue(member.name())));
      }
    }
    DatasetCatalogue catalogue = cluster.snapshotCatalogueOf(set);
    if (catalogue == null) {
      all.add(
          WarningCatalogue.DATA_NOT_STARTED.createWarning(
              "dataset " + set + " has not been started, so none of its data is replicated"));
      return all;
    }
    if (!isLiveOnLeader(set)) {
      all.add(
          WarningCatalogue.DATA_NOT_LIVE.createWarning(
              "dataset "
                  + set
                  + " is not live (writable) on the leader. It was last live on "
                  + catalogue.liveMember()));
    }
    replicaStatuses(set, catalogue)
        .forEach(copy -> all.addAll(replicaWarnings(set, catalogue, copy)));
    return all;
  }

  private List<Warning> replicaWarnings(
      String set, DatasetCatalogue catalogue, DatasetStatus.Replica replica) {
    Duration age = replica.timeSinceInSync();
    DatasetCatalogue.ReplicaState known = catalogue.replicas().get(replica.member());
    if (age == null || known == null) {
      return List.of(
          WarningCatalogue.DATA_BEHIND.createWarning(
              "dataset " + set + ": " + replica.member() + " has no complete replica",
              WarningField.MEMBER.withValue(replica.member())));
    }
    List<Warning> all = new ArrayList<>();
    if (age.compareTo(cluster.config.snapshotInterval().multipliedBy(3).plusMinutes(1)) > 0) {
      all.add(
          WarningCatalogue.DATA_BEHIND.createWarning(
              "dataset "
                  + set
                  + ": the replica on "
                  + replica.member()
                  + " is "
                  + age.toMinutes()
                  + " min old",
              WarningField.MEMBER.withValue(replica.member())));
    }
    Duration left =
        cluster.config.absentMemberRetention().minus(elapsedSince(known.lastContactMs()));
    if (!replica.reachable()
        && left.compareTo(ADVANCE_WARNING) < 0
        && !diskStatus(set).supportsBookmarks()) {
      all.add(
          WarningCatalogue.DATA_AWAY.createWarning(
              "dataset "
                  + set
                  + ": "
                  + replica.member()
                  + " is unreachable and may need a full copy "
                  + (left.isNegative()
                      ? "when it returns"
                      : "unless it returns within " + left.toMinutes() + " min"),
              WarningField.MEMBER.withValue(replica.member())));
    }
    return all;
  }

  private List<Warning> localWarnings(String set) {
    List<Warning> all = new ArrayList<>();
    Optional.ofNullable(workers.get(set))
        .map(DatasetWorker::lastReplicationFailure)
        .ifPresent(failure -> all.add(failureToWarning(set, failure)));
    DatasetDriver.DiskStatus localDiskStatus = diskStatus(set);
    if (!localDiskStatus.preservedCopies().isEmpty()) {
      all.add(
          WarningCatalogue.DATA_ASIDE.createWarning(
              "dataset "
                  + set
                  + ": this member kept copies of local data that may be missing from the leader's"
                  + " dataset. The preserved copies are in data.sets."
                  + set
                  + ".copies: "
                  + String.join(", ", localDiskStatus.preservedCopies())));
    }
    if (!localDiskStatus.unreplicatedPaths().isEmpty()) {
      all.add(
          WarningCatalogue.DATA_NESTED.createWarning(
              "dataset "
                  + set
                  + ": these nested subvolumes or mounts are not replicated: "
                  + formatTruncatedNameList(localDiskStatus.unreplicatedPaths())));
    }
    DatasetCatalogue catalogue = cluster.snapshotCatalogueOf(set);
    if (catalogue != null && !catalogue.liveMember().equals(cluster.self)) {
      if (!localDiskStatus.strayPaths().isEmpty()) {
        all.add(
            WarningCatalogue.DATA_STRAY.createWarning(
                "dataset "
                    + set
                    + ": this standby has local files at "
                    + formatTruncatedNameList(localDiskStatus.strayPaths())
                    + ". They are not replicated, and if this member takes over, ssyncd will move"
                    + " them out of the way into a preserved copy."));
      }
      if (!localDiskStatus.promotionBlockers().isEmpty()) {
        all.add(
            WarningCatalogue.DATA_FAILED.createWarning(
                "dataset "
                    + set
                    + " would fail to go live (become writable) on this member: "
                    + formatTruncatedNameList(localDiskStatus.promotionBlockers())));
      }
    }
    return all;
  }

  private static String formatTruncatedNameList(List<String> names) {
    int shown = Math.min(names.size(), MAX_NAMED);
    return String.join(", ", names.subList(0, shown))
        + (shown < names.size() ? " and " + (names.size() - shown) + " more" : "");
  }

  private static Warning failureToWarning(String set, Exception failure) {
    String text = "dataset " + set + ": " + failure.getMessage();
    return switch (DatasetException.reasonOf(failure)) {
      case FULL -> WarningCatalogue.DATA_FULL.createWarning(text);
      case BUSY -> WarningCatalogue.DATA_BUSY.createWarning(text);
      default -> WarningCatalogue.DATA_FAILED.createWarning(text);
    };
  }

  private DatasetDriver.DiskStatus diskStatus(String set) {
    return Optional.ofNullable(workers.get(set))
        .map(DatasetWorker::diskStatus)
        .orElse(DatasetDriver.DiskStatus.UNKNOWN);
  }

  private Optional<DatasetMemberStatus.LocalCopyState> datasetStateOn(String member, String set) {
    return member.equals(cluster.self)
        ? Optional.ofNullable(workers.get(set)).map(DatasetWorker::localCopyState)
        : cluster
            .lastReportedStatus(member)
            .map(memberStatus -> memberStatus.stateByDatasetName().get(set));
  }

  private static Duration elapsedSince(long timestampMs) {
    return Duration.ofMillis(Math.max(0, System.currentTimeMillis() - timestampMs));
  }
}
