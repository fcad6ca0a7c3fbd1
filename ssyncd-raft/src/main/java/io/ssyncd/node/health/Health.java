package io.ssyncd.node.health;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.base.ServingRecord;
import io.ssyncd.node.peer.ServingRank;
import io.ssyncd.node.probe.ProbeRunner;
import io.ssyncd.node.vip.TrackFileUpdater;
import io.ssyncd.session.Bytes;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Tells the other parts whether this host could serve clients. Thread-safe. */
public interface Health {
  /**
   * Returns this host's readiness to serve clients, without cluster-wide problems ({@link
   * MemberReadiness#CLUSTER}).
   */
  MemberReadiness localReadiness();

  /**
   * Returns the readiness that this member reports to operators and to the other members, including
   * cluster-wide problems.
   */
  MemberReadiness reportedReadiness();

  /** Implements {@code SyncNode.findReasonToWithdraw}. */
  Optional<String> findReasonToWithdraw();

  ServingRank servingRank();

  List<NodeStatus.ProbeStatus> probeStatuses();

  /** Returns the probes' field of the member status message. */
  @Nullable Bytes probeReport();

  /** Describes the records that a failover to this member would not restore, or returns null. */
  @Nullable String describeUnrestorableRecords();

  /** The leadership policy sets the track file's value. */
  TrackFileUpdater trackFile();

  /** Verified handovers run the probes, and store their result in the {@link #servingRecord}. */
  ProbeRunner probes();

  ServingRecord servingRecord();
}
