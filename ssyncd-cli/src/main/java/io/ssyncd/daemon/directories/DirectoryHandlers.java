package io.ssyncd.daemon.directories;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.BackgroundCommandRunner;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.UntrustedText;
import io.ssyncd.directories.Directories;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.directories.DirectoryStatus;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.ToIntFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Handles the control commands for shared directories. */
final class DirectoryHandlers {
  private static final Logger log = LoggerFactory.getLogger(DirectoryHandlers.class);

  private final Directories directories;
  private final BackgroundCommandRunner runner =
      new BackgroundCommandRunner(
          "directory",
          DirectoryConfig.MAX_DIRECTORIES,
          Directories.RefusedException.class::isInstance);

  private interface Command {
    ObjectNode run(String name, ObjectNode request) throws IOException;
  }

  DirectoryHandlers(Directories directories) {
    this.directories = directories;
  }

  Map<String, ControlHandler> handlersByName() {
    ToIntFunction<ObjectNode> complete = DirectoryHandlers::exitCodeOfProblems;
    return Map.of(
        "directories-status",
        this::handleStatus,
        "directories-conflicts",
        handler((name, request) -> list(name, request, true), complete),
        "directories-trash",
        handler((name, request) -> list(name, request, false), complete),
        "directories-empty-trash",
        emptyTrashHandler(),
        "directories-dismiss",
        handler(this::dismiss, complete),
        "directories-restore",
        handler(this::restore, complete),
        "directories-refill",
        handler(this::refill, complete),
        "directories-confirm",
        handler(this::confirm, complete),
        "directories-verify",
        handler(this::verify, DirectoryHandlers::exitCodeOfVerify));
  }

  private void handleStatus(ObjectNode request, ControlResponse reply) throws IOException {
    String name = request.path("set").asText("");
    List<DirectoryStatus> wanted = select(name);
    if (wanted.isEmpty() && !name.isEmpty()) {
      reply.sendError(ExitCode.REFUSED, describeUnknown(name));
      return;
    }
    boolean withFileNames = reply.clientCredentials().role() != ControlAccessRole.VIEWERS;
    reply.sendResult(
        wanted.stream().allMatch(DirectoryHandlers::isHealthy) ? ExitCode.OK : ExitCode.REFUSED,
        DirectoryJson.status(wanted, withFileNames));
  }

  private ControlHandler emptyTrashHandler() {
    return (request, reply) -> {
      String user = reply.clientCredentials().user();
      handler(
              (name, unused) -> emptyTrash(name, pathOf(request), user),
              DirectoryHandlers::exitCodeOfProblems)
          .handle(request, reply);
    };
  }

  private static boolean isHealthy(DirectoryStatus status) {
    return status.state() == DirectoryStatus.State.CURRENT
        && status.failed() == 0
        && status.peers().stream()
            .allMatch(peer -> peer.error().isEmpty() && !peer.settingsDiffer());
  }

  /** Returns a handler that runs the command on the named directory, or else on the only one. */
  private ControlHandler handler(Command command, ToIntFunction<ObjectNode> exitCode) {
    return (request, reply) -> {
      String name = request.path("set").asText("");
      List<DirectoryStatus> wanted = select(name);
      if (wanted.isEmpty()) {
        reply.sendError(ExitCode.REFUSED, describeUnknown(name));
      } else if (wanted.size() > 1) {
        reply.sendError(ExitCode.USAGE, "name one of the shared directories: " + joinNames());
      } else {
        runner.run(() -> command.run(wanted.get(0).name(), request), exitCode, reply);
      }
    };
  }

  private List<DirectoryStatus> select(String name) {
    return directories.status().stream()
        .filter(each -> name.isEmpty() || each.name().equals(name))
        .toList();
  }

  private String joinNames() {
    return String.join(", ", directories.status().stream().map(DirectoryStatus::name).toList());
  }

  private String describeUnknown(String name) {
    return directories.status().isEmpty()
        ? "this member holds no shared directory. Run the command on a member that holds it"
        : "this member holds no shared directory named %s, only %s"
            .formatted(UntrustedText.quote(name), joinNames());
  }

  /** An operator writes the whole directory as a dot, and the service as an empty path. */
  private static String pathOf(ObjectNode request) {
    return request.path("path").asText("").replaceFirst("^\\.(/+|\\z)", "");
  }

  private ObjectNode list(String name, ObjectNode request, boolean conflicts) throws IOException {
    return DirectoryJson.listing(name, directories.listKept(name, pathOf(request), conflicts));
  }

  private ObjectNode dismiss(String name, ObjectNode request) throws IOException {
    return DirectoryJson.result(name, directories.dismissConflicts(name, pathOf(request)));
  }

  private ObjectNode emptyTrash(String name, String path, String user) throws IOException {
    log.info(
        "Directory {}: user {} requested to empty the trash at {} on all members.",
        name,
        user,
        UntrustedText.quote(path.isEmpty() ? "." : path));
    return DirectoryJson.result(name, directories.emptyTrash(name, path));
  }

  private ObjectNode restore(String name, ObjectNode request) throws IOException {
    Instant since =
        request.has("sinceSeconds")
            ? Instant.now().minusSeconds(request.path("sinceSeconds").asLong())
            : Instant.EPOCH;
    String id = request.path("id").asText("");
    return DirectoryJson.result(name, directories.restore(name, pathOf(request), id, since));
  }

  private ObjectNode refill(String name, ObjectNode unused) throws IOException {
    return DirectoryJson.result(name, directories.refill(name));
  }

  private ObjectNode confirm(String name, ObjectNode unused) throws IOException {
    return DirectoryJson.result(name, directories.confirm(name));
  }

  private ObjectNode verify(String name, ObjectNode request) throws IOException {
    boolean quick = request.path("quick").asBoolean();
    return DirectoryJson.comparison(name, quick, directories.verify(name, !quick));
  }

  private static int exitCodeOfProblems(ObjectNode result) {
    return result.path("problems").isEmpty() ? ExitCode.OK : ExitCode.TRY_AGAIN;
  }

  private static int exitCodeOfVerify(ObjectNode result) {
    return result.path("differences").isEmpty() ? exitCodeOfProblems(result) : ExitCode.REFUSED;
  }
}
