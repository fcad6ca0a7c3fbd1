package io.ssyncd.daemon.directories;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.DirectoryResponse;
import io.ssyncd.cli.response.DirectoryResponse.Comparison;
import io.ssyncd.cli.response.DirectoryResponse.Listing;
import io.ssyncd.cli.response.DirectoryResponse.Result;
import io.ssyncd.cli.response.DirectoryStatusResponse;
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

  private interface Command<T> {
    T run(String name, ObjectNode request) throws IOException;
  }

  DirectoryHandlers(Directories directories) {
    this.directories = directories;
  }

  Map<String, ControlHandler> handlersByName() {
    ToIntFunction<DirectoryResponse> complete = DirectoryHandlers::exitCodeOfProblems;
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
        "directories-choose",
        handler(this::choose, complete),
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
        DirectoryStatusResponse.of(wanted, withFileNames));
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
  private <T extends Record> ControlHandler handler(
      Command<T> command, ToIntFunction<? super T> exitCode) {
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

  private Listing list(String name, ObjectNode request, boolean conflicts) throws IOException {
    return Listing.of(name, directories.listKept(name, pathOf(request), conflicts));
  }

  private Result dismiss(String name, ObjectNode request) throws IOException {
    return Result.of(name, directories.dismissConflicts(name, pathOf(request)));
  }

  private Result emptyTrash(String name, String path, String user) throws IOException {
    log.info(
        "Directory {}: user {} requested to empty the trash at {} on all members.",
        name,
        user,
        UntrustedText.quote(path.isEmpty() ? "." : path));
    return Result.of(name, directories.emptyTrash(name, path));
  }

  private Result restore(String name, ObjectNode request) throws IOException {
    Instant since =
        request.has("sinceSeconds")
            ? Instant.now().minusSeconds(request.path("sinceSeconds").asLong())
            : Instant.EPOCH;
    String id = request.path("id").asText("");
    return Result.of(name, directories.restore(name, pathOf(request), id, since));
  }

  private Result refill(String name, ObjectNode unused) throws IOException {
    return Result.of(name, directories.refill(name));
  }

  private Result confirm(String name, ObjectNode unused) throws IOException {
    return Result.of(name, directories.confirm(name));
  }

  private Result choose(String name, ObjectNode request) throws IOException {
    return Result.of(name, directories.choose(name, request.path("member").asText("")));
  }

  private Comparison verify(String name, ObjectNode request) throws IOException {
    boolean quick = request.path("quick").asBoolean();
    return Comparison.of(name, quick, directories.verify(name, !quick));
  }

  private static int exitCodeOfProblems(DirectoryResponse result) {
    return result.problems().isEmpty() ? ExitCode.OK : ExitCode.TRY_AGAIN;
  }

  private static int exitCodeOfVerify(Comparison result) {
    return result.differences().isEmpty() ? exitCodeOfProblems(result) : ExitCode.REFUSED;
  }
}
