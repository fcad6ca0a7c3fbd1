package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.stream.DataClient;
import io.ssyncd.data.stream.DataPort;
import io.ssyncd.data.stream.TransferThrottle;
import io.ssyncd.log.Outcome;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Gives this member's datasets access to the Raft log and to the other members. Thread-safe. */
final class DatasetClusterGateway {
  final DatasetReplicationConfig config;
  final String self;
  final ClusterLink link;
  final TransferThrottle throttle;
  final DataPort port;
  private final DatasetCatalogueTable table;

  DatasetClusterGateway(
      DatasetReplicationConfig config,
      String self,
      DataPort port,
      ClusterLink link,
      DatasetCatalogueTable table) {
    this.config = config;
    this.self = self;
    this.link = link;
    this.throttle = new TransferThrottle(config.streams(), config.bytesPerSecond());
    this.port = port;
    this.table = table;
  }

  long currentLeaderEpoch() {
    return link.table().epoch();
  }

  /**
   * Returns a dataset's replicated metadata as of the last applied Raft log entry, or null if its
   * replication has not been started. A catalogue from a backup counts as not started, because the
   * disks may hold newer data than it lists, or none.
   */
  @Nullable DatasetCatalogue findCatalogue(String datasetName) {
    DatasetCatalogue catalogue = table.get(datasetName);
    return catalogue == null || isRestored(catalogue) ? null : catalogue;
  }

  /** Returns the catalogue that {@link #findCatalogue} hides because it comes from a backup. */
  @Nullable DatasetCatalogue findRestoredCatalogue(String datasetName) {
    DatasetCatalogue catalogue = table.get(datasetName);
    return catalogue != null && isRestored(catalogue) ? catalogue : null;
  }

  private boolean isRestored(DatasetCatalogue catalogue) {
    return link.restoredIndex() != 0 && catalogue.epoch() <= link.restoredIndex();
  }

  /** Returns the cluster's identity, or an empty string if it has none. */
  String clusterIdentity() {
    return link.clusterIdentity().orElse("");
  }

  DatasetCatalogue requireCatalogue(String datasetName) throws DatasetException {
    DatasetCatalogue catalogue = findCatalogue(datasetName);
    if (catalogue == null) {
      throw DatasetException.refused(
          "dataset "
              + datasetName
              + " has not been started. Run ssyncdctl data start "
              + datasetName
              + " on the member that has the data");
    }
    return catalogue;
  }

  /**
   * Waits until this member has applied all committed log entries, so that it never changes the
   * disk on the basis of stale dataset metadata (Raft paper, section 8).
   */
  void awaitCommittedEntriesApplied() throws IOException {
    BlockingWaits.awaitResult(link.barrier());
  }

  void commitCatalogueToRaftLog(
      String datasetName, @Nullable DatasetCatalogue before, DatasetCatalogue next)
      throws IOException {
    Outcome outcome =
        BlockingWaits.awaitResult(
                link.propose(
                    Bytes.of(DatasetCatalogueTable.encodeLogEntry(datasetName, before, next))))
            .outcome();
    if (outcome == Outcome.STALE_EPOCH) {
      throw new IOException(
          "The leader changed before the cluster had recorded the state of "
              + datasetName
              + ". Try again.");
    }
    if (outcome != Outcome.APPLIED && outcome != Outcome.DUPLICATE) {
      throw new IOException(
          "the dataset's state could not be committed to the Raft log: " + outcome);
    }
  }

  /** Returns all members except witnesses. This member is included. */
  List<ClusterLink.Member> balancerMembers() {
    return link.members().stream().filter(each -> !each.witness()).toList();
  }

  boolean isReachableBalancer(String memberName) {
    return balancerMembers().stream()
        .anyMatch(each -> each.name().equals(memberName) && each.reachable());
  }

  Optional<DatasetMemberStatus> lastReportedStatus(String memberName) {
    return Optional.ofNullable(link.notices().get(memberName)).flatMap(DatasetMemberStatus::decode);
  }

  DataClient connect(String memberName) throws IOException {
    return port.connect(
        link,
        memberName,
        () -> lastReportedStatus(memberName).map(DatasetMemberStatus::port).orElse(config.port()));
  }
}
