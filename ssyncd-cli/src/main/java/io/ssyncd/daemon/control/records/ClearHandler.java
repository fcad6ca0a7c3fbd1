package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.RecordResponses.ClearResponse;
import io.ssyncd.daemon.control.api.ClusterResponseWaiter;
import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.UnknownFarmException;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.SortedMap;

/**
 * Handles the {@code clear} request, which deletes replicated records. For xt_recent tables and
 * nftables maps, the request may also remove entries from this host's kernel. The response field
 * {@code emptied} gives the number of entries removed from each kernel table or map.
 */
public final class ClearHandler implements ControlHandler {
  private final SyncNode node;

  public ClearHandler(SyncNode node) {
    this.node = node;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    ConfiguredRecordKinds kinds = new ConfiguredRecordKinds(node.kinds());
    Kind kind = kinds.parseKind(request);
    Scope scope = kinds.parseOptionalFarmOrTable(request);
    if (kind.isOverride()) {
      node.commitLocalOverrides();
    }
    boolean absentFromCluster =
        !kind.isProxy() && scope != null && !node.table().counts().containsKey(scope);
    SortedMap<Scope, Integer> cleared =
        ClusterResponseWaiter.awaitClusterResponse(node.clear(kind, scope));
    if (absentFromCluster && cleared.isEmpty()) {
      reply.sendError(
          ExitCode.REFUSED,
          "there is nothing to clear: neither the cluster nor this host has records of " + scope);
      return;
    }
    reply.sendResult(ExitCode.OK, ClearResponse.of(cleared));
  }
}
