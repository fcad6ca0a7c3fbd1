package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.stream.DatasetStreamClient;
import io.ssyncd.data.stream.DatasetStreamServer;
import io.ssyncd.data.stream.DatasetTls;
import io.ssyncd.data.stream.TransferThrottle;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.net.HostLookup;
import io.ssyncd.log.net.SourceAddress;
import io.ssyncd.log.tls.MemberName;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Gives this member's datasets access to the Raft log and to the other members. Thread-safe. */
final class DatasetClusterGateway {
  private static final Logger log = LoggerFactory.getLogger(DatasetClusterGateway.class);

  final DatasetReplicationConfig config;
  final String self;
  final ClusterLink link;
  final TransferThrottle throttle;
  private final LogConfig logConfig;
  private final DatasetCatalogueTable table;
  private final Optional<DatasetTls> tls;

  DatasetClusterGateway(
      DatasetReplicationConfig config,
      LogConfig logConfig,
      ClusterLink link,
      DatasetCatalogueTable table) {
    this.config = config;
    this.self = logConfig.member();
    this.link = link;
    this.throttle = new TransferThrottle(config.streams(), config.bytesPerSecond());
    this.logConfig = logConfig;
    this.table = table;
    this.tls =
        logConfig
            .tls()
            .map(files -> new DatasetTls(files, new MemberName(logConfig.cluster(), self)));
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

  DatasetStreamClient connect(String memberName) throws IOException {
    String host =
        link.host(memberName)
            .orElseThrow(() -> new IOException(memberName + " is not a member of the cluster"));
    int port = lastReportedStatus(memberName).map(DatasetMemberStatus::port).orElse(config.port());
    InetAddress target = HostLookup.resolve(host).get(0);
    return new DatasetStreamClient(
        memberName, sourceAddressFor(target), new InetSocketAddress(target, port), tls());
  }

  private @Nullable InetSocketAddress sourceAddressFor(InetAddress target) throws IOException {
    if (logConfig.listen().isEmpty()) {
      return new InetSocketAddress(listenAddress(), 0);
    }
    List<InetAddress> candidates = new ArrayList<>(addressesOf(self));
    candidates.add(listenAddress());
    return SourceAddress.choose(candidates, target);
  }

  private InetAddress listenAddress() throws UnknownHostException {
    return HostLookup.resolve(logConfig.listenAddress().host()).get(0);
  }

  DatasetStreamServer listenOnDataPort(DatasetStreamServer.Handler handler) throws IOException {
    return new DatasetStreamServer(
        new InetSocketAddress(listenAddress(), config.port()),
        tls(),
        this::acceptsConnectionsFrom,
        handler);
  }

  private DatasetTls tls() throws DatasetException {
    return tls.orElseThrow(
        () ->
            DatasetException.refused(
                "datasets require TLS between members. Configure cluster.tls"));
  }

  private boolean acceptsConnectionsFrom(InetAddress address) {
    return logConfig.allow().stream().anyMatch(range -> range.contains(address))
        || balancerMembers().stream().anyMatch(each -> addressesOf(each.name()).contains(address));
  }

  /** Resolves a member's hosts in the cluster's member list and in the local configuration. */
  private List<InetAddress> addressesOf(String member) {
    return Stream.concat(
            link.host(member).stream(),
            Stream.ofNullable(logConfig.members().get(member)).map(LogConfig.MemberAddress::host))
        .distinct()
        .flatMap(host -> resolveOrEmpty(host).stream())
        .toList();
  }

  private static List<InetAddress> resolveOrEmpty(String host) {
    try {
      return HostLookup.resolve(host);
    } catch (UnknownHostException e) {
      log.debug("Cannot resolve the host name {}.", host, e);
      return List.of();
    }
  }
}
