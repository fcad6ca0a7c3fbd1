package io.ssyncd.daemon.data;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.DataDropResponse;
import io.ssyncd.cli.response.DataSnapshotResponse;
import io.ssyncd.cli.response.DataStatusResponse;
import io.ssyncd.daemon.control.api.BackgroundCommandRunner;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetStatus;
import io.ssyncd.data.Datasets;
import io.ssyncd.data.Generation;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;

/** Handles the control commands for datasets. */
final class DatasetHandlers {
  static final int MAX_CONCURRENT_COMMANDS = Dataset.MAX_DATASETS;

  private final Datasets sets;
  private final BackgroundCommandRunner runner =
      new BackgroundCommandRunner(
          "dataset",
          MAX_CONCURRENT_COMMANDS,
          failure -> DatasetException.reasonOf(failure) == DatasetException.FailureReason.REFUSED);

  DatasetHandlers(Datasets sets) {
    this.sets = sets;
  }

  Map<String, ControlHandler> handlersByName() {
    return Map.of(
        "data-status", this::handleStatus,
        "data-start", this::handleStartReplication,
        "data-snapshot", this::handleTakeSnapshot,
        "data-pull", this::handleUpdateLocalReplica,
        "data-drop", this::handleDropPreservedCopy);
  }

  private void handleStatus(ObjectNode request, ControlResponse reply) throws IOException {
    String name = request.path("set").asText("");
    List<DatasetStatus> wanted =
        sets.status().stream().filter(set -> name.isEmpty() || set.name().equals(name)).toList();
    if (wanted.isEmpty() && !name.isEmpty()) {
      reply.sendError(
          ExitCode.REFUSED,
          "there is no dataset named " + name + ". Run ssyncdctl data to list the datasets");
      return;
    }
    boolean healthy = wanted.stream().allMatch(DatasetHandlers::isHealthy);
    reply.sendResult(healthy ? ExitCode.OK : ExitCode.REFUSED, DataStatusResponse.of(wanted));
  }

  private static boolean isHealthy(DatasetStatus dataset) {
    return dataset.liveMember() != null
        && dataset.serving()
        && dataset.failingMembers().isEmpty()
        && dataset.replicas().stream()
            .allMatch(
                copy -> copy.reachable() && copy.state() == DatasetStatus.ReplicaSyncState.SAME);
  }

  private void handleStartReplication(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    String set = requireField(request, "set");
    boolean force = request.path("force").asBoolean();
    runCommandAndReply(() -> toResponse(set, sets.startReplication(set, force)), reply);
  }

  private void handleTakeSnapshot(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    String set = requireField(request, "set");
    runCommandAndReply(() -> toResponse(set, sets.takeSnapshot(set)), reply);
  }

  private void handleUpdateLocalReplica(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    String set = requireField(request, "set");
    runCommandAndReply(() -> toResponse(set, sets.updateLocalReplica(set)), reply);
  }

  private void handleDropPreservedCopy(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    String name = requireField(request, "name");
    boolean dryRun = request.path("dryRun").asBoolean();
    runCommandAndReply(
        () -> new DataDropResponse(1, name, dryRun, sets.dropPreservedCopy(name, dryRun)), reply);
  }

  private static DataSnapshotResponse toResponse(String set, Generation snapshot) {
    return new DataSnapshotResponse(1, set, snapshot.name().toString());
  }

  private static String requireField(ObjectNode request, String field) {
    String text = request.path(field).asText("");
    if (text.isEmpty()) {
      throw new IllegalArgumentException(
          "the request lacks the field '"
              + field
              + "'. Run ssyncdctl data to list the datasets and preserved copies");
    }
    return text;
  }

  private void runCommandAndReply(Callable<Record> command, ControlResponse reply)
      throws IOException, InterruptedException {
    runner.run(command, result -> ExitCode.OK, reply);
  }
}
