package io.ssyncd.node.members;

import io.ssyncd.node.NodeState;
import io.ssyncd.node.vip.KeepalivedReport;
import io.ssyncd.session.Bytes;
import java.util.Set;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/** Creates status messages for tests. */
public final class StatusMessages {
  private StatusMessages() {}

  /**
   * Creates the status message of a member that runs ssyncd 1.0.0. That release reports no
   * readiness, so the readiness is derived from the farm problems in {@code health}.
   */
  public static MemberStatusMessage ofFirstRelease(
      long appliedIndex,
      NodeState state,
      boolean holdsVip,
      boolean servedWithoutQuorum,
      long startedMs,
      FarmHealth health,
      SortedMap<String, String> configurations,
      long purgedIndex,
      MemberStatusMessage.@Nullable StateDigest stateDigest,
      Set<Integer> supportedFormats,
      SortedMap<String, Bytes> maintenance,
      SortedMap<Integer, Bytes> services) {
    return new MemberStatusMessage(
        appliedIndex,
        state,
        holdsVip,
        servedWithoutQuorum,
        startedMs,
        health,
        configurations,
        purgedIndex,
        stateDigest,
        supportedFormats,
        maintenance,
        services,
        health.toReadiness(),
        /* probes= */ null,
        Set.of(),
        KeepalivedReport.NONE,
        null,
        FaultReport.NONE,
        /* hasRecords= */ false,
        /* lastServedMs= */ null,
        /* activeActive= */ null,
        /* stickClockAheadMs= */ null);
  }
}
