package io.ssyncd.daemon.data;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.Reply;
import io.ssyncd.daemon.control.Verb;
import io.ssyncd.data.DataException;
import io.ssyncd.data.Dataset;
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
final class DataVerbs {
  static final int MOST_COMMANDS = Dataset.MOST_SETS;

  private static final long LOOK_MS = 500;

  private final Datasets sets;

  /** Runs each command on its own thread, and keeps no idle threads. */
  private final ExecutorService commands =
      new ThreadPoolExecutor(
          0,
          MOST_COMMANDS,
          0,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          Threads.daemonFactory("ssyncd-data-command"));

  DataVerbs(Datasets sets) {
    this.sets = sets;
  }

  Map<String, Verb> all() {
    return Map.of(
        "data-status", this::status,
        "data-start", this::start,
        "data-snapshot", this::snapshot,
        "data-pull", this::pull,
        "data-drop", this::drop);
  }

  private void status(ObjectNode request, Reply reply) throws IOException {
    String name = request.path("set").asText("");
    List<DatasetStatus> wanted =
        sets.status().stream().filter(set -> name.isEmpty() || set.name().equals(name)).toList();
    if (wanted.isEmpty() && !name.isEmpty()) {
      reply.error(
          Exit.REFUSED,
          "there is no dataset named " + name + ". Run ssyncdctl data to list the datasets");
      return;
    }
    boolean well = wanted.stream().allMatch(DataVerbs::isWell);
    reply.result(well ? Exit.OK : Exit.REFUSED, DataJson.status(wanted));
  }

  private static boolean isWell(DatasetStatus set) {
    return set.live() != null
        && set.serving()
        && set.failing().isEmpty()
        && set.copies().stream()
            .allMatch(copy -> copy.reachable() && copy.state() == DatasetStatus.State.SAME);
  }

  private void start(ObjectNode request, Reply reply) throws IOException, InterruptedException {
    String set = required(request, "set");
    boolean force = request.path("force").asBoolean();
    run(() -> DataJson.reached(set, sets.start(set, force)), reply);
  }

  private void snapshot(ObjectNode request, Reply reply) throws IOException, InterruptedException {
    String set = required(request, "set");
    run(() -> DataJson.reached(set, sets.snapshot(set)), reply);
  }

  private void pull(ObjectNode request, Reply reply) throws IOException, InterruptedException {
    String set = required(request, "set");
    run(() -> DataJson.reached(set, sets.pull(set)), reply);
  }

  private void drop(ObjectNode request, Reply reply) throws IOException, InterruptedException {
    String name = required(request, "name");
    boolean dryRun = request.path("dryRun").asBoolean();
    run(() -> DataJson.dropped(name, dryRun, sets.drop(name, dryRun)), reply);
  }

  private static String required(ObjectNode request, String field) {
    String text = request.path(field).asText("");
    if (text.isEmpty()) {
      throw new IllegalArgumentException(
          "the request lacks the field '"
              + field
              + "'. Run ssyncdctl data to list the datasets and preserved copies");
    }
    return text;
  }

  private void run(Callable<ObjectNode> command, Reply reply)
      throws IOException, InterruptedException {
    try {
      reply.result(Exit.OK, await(commands.submit(command), reply));
    } catch (RejectedExecutionException e) {
      reply.error(
          Exit.TRY_AGAIN, MOST_COMMANDS + " dataset commands are already running. Try again later");
    } catch (ExecutionException e) {
      if (!(e.getCause() instanceof IOException failure)) {
        throw new IllegalStateException("a dataset command failed unexpectedly", e.getCause());
      }
      boolean refused = DataException.reasonOf(failure) == DataException.Reason.REFUSED;
      reply.error(
          refused ? Exit.REFUSED : Exit.TRY_AGAIN,
          Objects.requireNonNullElse(failure.getMessage(), failure.toString()));
    }
  }

  private static ObjectNode await(Future<ObjectNode> end, Reply reply)
      throws IOException, InterruptedException, ExecutionException {
    while (true) {
      try {
        return end.get(LOOK_MS, TimeUnit.MILLISECONDS);
      } catch (TimeoutException notYet) {
        reply.step("waiting for the dataset command to finish");
      }
    }
  }
}
