package io.ssyncd.daemon.data;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetStatus;
import io.ssyncd.data.Datasets;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Handles the control commands for datasets. A command can take hours, so each runs on its own
 * thread while the client receives progress messages. A client that disconnects frees its control
 * connection but does not cancel the command.
 */
final class DatasetHandlers {
  static final int MAX_CONCURRENT_COMMANDS = Dataset.MAX_DATASETS;

  private static final long PROGRESS_INTERVAL_MS = 500;

  private final Datasets sets;

  /** Runs each command on its own thread, and keeps no idle threads. */
  private final ExecutorService commands =
      new ThreadPoolExecutor(
          0,
          MAX_CONCURRENT_COMMANDS,
          0,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          Threads.daemonFactory("ssyncd-data-command"));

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
    reply.sendResult(healthy ? ExitCode.OK : ExitCode.REFUSED, DatasetJson.statusDocument(wanted));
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
    runCommandAndReply(
        () -> DatasetJson.snapshotResultToJson(set, sets.startReplication(set, force)), reply);
  }

  private void handleTakeSnapshot(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    String set = requireField(request, "set");
    runCommandAndReply(() -> DatasetJson.snapshotResultToJson(set, sets.takeSnapshot(set)), reply);
  }

  private void handleUpdateLocalReplica(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    String set = requireField(request, "set");
    runCommandAndReply(
        () -> DatasetJson.snapshotResultToJson(set, sets.updateLocalReplica(set)), reply);
  }

  private void handleDropPreservedCopy(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    String name = requireField(request, "name");
    boolean dryRun = request.path("dryRun").asBoolean();
    runCommandAndReply(
        () -> DatasetJson.dropResultToJson(name, dryRun, sets.dropPreservedCopy(name, dryRun)),
        reply);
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

  private void runCommandAndReply(Callable<ObjectNode> command, ControlResponse reply)
      throws IOException, InterruptedException {
    try {
      reply.sendResult(ExitCode.OK, awaitWithProgress(commands.submit(command), reply));
    } catch (RejectedExecutionException e) {
      reply.sendError(
          ExitCode.TRY_AGAIN,
          MAX_CONCURRENT_COMMANDS + " dataset commands are already running. Try again later");
    } catch (ExecutionException e) {
      if (!(e.getCause() instanceof IOException failure)) {
        throw new IllegalStateException("a dataset command failed unexpectedly", e.getCause());
      }
      boolean refused =
          DatasetException.reasonOf(failure) == DatasetException.FailureReason.REFUSED;
      reply.sendError(
          refused ? ExitCode.REFUSED : ExitCode.TRY_AGAIN,
          Objects.requireNonNullElse(failure.getMessage(), failure.toString()));
    }
  }

  private static ObjectNode awaitWithProgress(Future<ObjectNode> result, ControlResponse reply)
      throws IOException, InterruptedException, ExecutionException {
    while (true) {
      try {
        return result.get(PROGRESS_INTERVAL_MS, TimeUnit.MILLISECONDS);
      } catch (TimeoutException notYet) {
        reply.sendProgress("waiting for the dataset command to finish");
      }
    }
  }
}
