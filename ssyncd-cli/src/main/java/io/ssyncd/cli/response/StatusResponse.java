package io.ssyncd.cli.response;

import io.ssyncd.cli.response.DataStatusResponse.DatasetView;
import io.ssyncd.cli.response.DirectoryStatusResponse.DirectorySummary;
import io.ssyncd.cli.response.FilesStatusResponse.FileSetSummary;
import io.ssyncd.cli.response.ResponseJson.Inline;
import io.ssyncd.cli.response.WriteResponse.WriteReportView;
import io.ssyncd.node.NodeStatus.AddressStatus;
import io.ssyncd.node.NodeStatus.FeedStatus;
import io.ssyncd.node.NodeStatus.ProbeStatus;
import io.ssyncd.node.NodeStatus.QueueStatus;
import io.ssyncd.node.NodeStatus.SinkStatus;
import io.ssyncd.node.internal.FollowedSinks;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.time.Instant;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The response to {@code status}. {@link NodeStatus} describes most fields.
 *
 * @param node the name of the responding member
 * @param sessions the number of replicated records by kind, then by farm, table or map
 * @param sinks lists the farms, tables and maps in the same order as {@code sources}
 * @param awaited the members that the cluster waits for to be upgraded
 * @param protocolLevel the cluster's level; a daemon of release 1.3.0 reports none
 */
public record StatusResponse(
    int version,
    String node,
    String role,
    String state,
    String stateSince,
    Optional<String> leader,
    long term,
    long epoch,
    boolean quorum,
    boolean inSync,
    long commitIndex,
    long appliedIndex,
    String digest,
    List<MemberView> members,
    KeepalivedStatus keepalived,
    Leadership leadership,
    Map<String, Map<String, Long>> sessions,
    List<LocalWriteStatus> sinks,
    List<IngestStatusView> sources,
    List<QueueView> queues,
    List<WarningView> warnings,
    List<String> awaited,
    Optional<Long> protocolLevel,
    List<ProbeView> probes,
    String clientPath,
    @Inline Extras extras)
    implements ClusterView {

  /**
   * Groups record counts by kind. Scripts rely on the keys of the oldest kinds, so those are listed
   * even if they have no records.
   */
  public static Map<String, Map<String, Long>> groupByKind(Map<Scope, Integer> counts) {
    Map<String, Map<String, Long>> kinds = new LinkedHashMap<>();
    Arrays.stream(Kind.values())
        .filter(Kind::hasOwnEncoding)
        .forEach(kind -> kinds.put(kind.word(), new LinkedHashMap<>()));
    counts.forEach(
        (scope, count) ->
            kinds
                .computeIfAbsent(scope.kind().word(), unused -> new LinkedHashMap<>())
                .put(scope.name(), (long) count));
    return kinds;
  }

  /** A witness has no proxy of its own, so it can tell only from the replicated records. */
  public boolean replicatesSessions() {
    return isActiveActive()
        || !sources.isEmpty()
        || sessions.values().stream().anyMatch(counts -> !counts.isEmpty());
  }

  /** Returns whether this member knows of a proxy, a VIP or a probe in the cluster. */
  public boolean hasClientPath() {
    return replicatesSessions()
        || !probes.isEmpty()
        || !keepalived.vip().equals("unwatched")
        || members.stream().anyMatch(MemberView::holdsVip);
  }

  public List<DatasetView> datasets() {
    return extras.services().data().orElse(List.of());
  }

  public List<DirectorySummary> sharedDirectories() {
    return extras.services().directories().orElse(List.of());
  }

  public List<FileSetSummary> fileSetSummaries() {
    return extras.services().files().orElse(List.of());
  }

  /**
   * The fields that do not come from {@link NodeStatus}.
   *
   * @param clusterIdentity the random identity of the cluster's history, if it has one yet
   * @param failovers the recent leader changes, newest first
   */
  public record Extras(
      String cluster,
      Optional<String> clusterIdentity,
      StandbySync materialise,
      List<LeaderChangeView> failovers,
      @Inline ServiceSummaries services) {}

  /** The deciding rule and its reason. */
  public record Leadership(Optional<String> rule, Optional<String> why) {

    public static Leadership of(AddressStatus status) {
      return new Leadership(
          Optional.ofNullable(status.rule()), Optional.ofNullable(status.ruleWhy()));
    }
  }

  /**
   * The state of keepalived and of the VIP on the responding host.
   *
   * @param track the number that ssyncd has written to keepalived's {@code track_file}
   * @param vip where the VIP is, such as {@code here}; {@code unwatched} if the daemon monitors
   *     none
   * @param instances the state of each VRRP instance
   */
  public record KeepalivedStatus(
      Optional<Integer> track,
      Optional<String> trackWhy,
      String vip,
      long moves,
      Map<String, String> instances) {

    public KeepalivedStatus {
      vip = vip.isEmpty() ? "unwatched" : vip;
    }

    public static KeepalivedStatus of(AddressStatus status) {
      return new KeepalivedStatus(
          Optional.ofNullable(status.track()),
          Optional.ofNullable(status.trackWhy()),
          status.vip(),
          status.moves(),
          status.instances());
    }
  }

  /** The status of writing replicated records into the local proxy or kernel. */
  public record LocalWriteStatus(
      String kind,
      String scope,
      String state,
      String stateSince,
      Optional<String> lastWrite,
      Optional<String> lastError,
      long writes,
      long failures,
      List<WriteReportView> lastReport)
      implements FarmOrTable {

    public static LocalWriteStatus of(FeedStatus status) {
      SinkStatus sink = status.sink();
      return new LocalWriteStatus(
          status.feed().kind().word(),
          status.feed().name(),
          sink.state(),
          sink.since().toString(),
          Optional.ofNullable(sink.lastWrite()).map(Instant::toString),
          Optional.ofNullable(sink.lastError()),
          sink.writes(),
          sink.failures(),
          sink.lastReports().stream().map(WriteReportView::of).toList());
    }
  }

  /**
   * The status of reading changes from the local proxy or kernel. It covers one Pound farm, or all
   * tables or maps of a kind.
   *
   * @param started whether replication is enabled
   * @param ingesting whether this member replicates its local changes now
   * @param figures the record kind's own metrics
   */
  public record IngestStatusView(
      String kind,
      String scope,
      boolean started,
      boolean ingesting,
      boolean connected,
      long events,
      long malformed,
      Map<String, Double> figures)
      implements FarmOrTable {

    public static IngestStatusView of(FeedStatus status) {
      Map<String, Double> figures = new LinkedHashMap<>();
      status.figures().forEach(figure -> figures.put(figure.name(), figure.value()));
      return new IngestStatusView(
          status.feed().kind().word(),
          status.feed().name(),
          status.started(),
          status.ingesting(),
          status.connected(),
          status.events(),
          status.malformed(),
          figures);
    }

    /** Returns one of the figures, or 0 if there is none of that name. */
    public long figure(String name) {
      return figures.getOrDefault(name, 0.0).longValue();
    }
  }

  public record QueueView(String name, long depth, long bound, long overflows) {

    public static QueueView of(QueueStatus queue) {
      return new QueueView(queue.name(), queue.depth(), queue.bound(), queue.overflows());
    }
  }

  /**
   * The state of one probe on one balancer.
   *
   * @param state {@code passing}, {@code unchecked}, {@code failing} or {@code not-ready}
   */
  public record ProbeView(
      String probe,
      String member,
      String state,
      String detail,
      Optional<String> certificateExpiry) {

    public static ProbeView of(ProbeStatus probe) {
      return new ProbeView(
          probe.probe(),
          probe.member(),
          probe.state().jsonName(),
          probe.detail(),
          Optional.ofNullable(probe.certificateExpiry()).map(Instant::toString));
    }

    public boolean isPassing() {
      return state.equals("passing");
    }
  }

  /** A follower's continuous writing of replicated records into its local proxy and kernel. */
  public record StandbySync(double cpuShare, double cpuBound, List<StandbySyncStatus> sinks) {

    public static StandbySync of(FollowedSinks sync) {
      return new StandbySync(
          Math.round(sync.cpuShare() * 1e4) / 1e4,
          sync.cpuBound(),
          sync.sinks().stream().map(StandbySyncStatus::of).toList());
    }
  }

  /** The standby sync of one farm, or of all tables or maps of a kind. */
  public record StandbySyncStatus(
      String kind, String scope, long lagEntries, long writes, long records)
      implements FarmOrTable {

    static StandbySyncStatus of(FollowedSinks.Sink sink) {
      return new StandbySyncStatus(
          sink.feed().kind().word(),
          sink.feed().name(),
          sink.lagEntries(),
          sink.writes(),
          sink.records());
    }
  }
}
