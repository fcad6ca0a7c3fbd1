package io.ssyncd.cli.response;

import io.ssyncd.cli.response.ResponseJson.Inline;
import io.ssyncd.node.NodeStatus.FeedStatus;
import java.util.List;
import java.util.Optional;

/**
 * One sample of the statistics that {@code top} displays. The counters are totals since the daemon
 * started.
 *
 * @param at the time of the sample
 * @param changes the number of record changes
 * @param moreBackends the number of backends that are not listed
 */
public record TopResponse(
    int version,
    String at,
    String node,
    String role,
    String state,
    Optional<String> leader,
    long term,
    long epoch,
    boolean quorum,
    boolean inSync,
    long commitIndex,
    long appliedIndex,
    long changes,
    List<MemberView> members,
    List<FeedView> feeds,
    List<FarmOrTableRecordCount> scopes,
    List<RecordCountPerBackend> backends,
    long moreBackends,
    List<LeaderChangeView> failovers,
    List<WarningView> warnings)
    implements ClusterView {

  /** A short form of {@link StatusResponse.IngestStatusView}. */
  public record FeedView(
      String kind, String scope, boolean started, boolean connected, boolean ingesting, long events)
      implements FarmOrTable {

    public static FeedView of(FeedStatus status) {
      return new FeedView(
          status.feed().kind().word(),
          status.feed().name(),
          status.started(),
          status.connected(),
          status.ingesting(),
          status.events());
    }
  }

  /**
   * The number of sessions that are assigned to one backend, or of nftables map elements that have
   * one packet mark.
   */
  public record RecordCountPerBackend(@Inline RecordView location, long sessions) {}
}
