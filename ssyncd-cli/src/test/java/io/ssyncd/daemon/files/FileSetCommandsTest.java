package io.ssyncd.daemon.files;

import static io.ssyncd.daemon.files.FakeFileSets.directory;
import static io.ssyncd.daemon.files.FakeFileSets.version;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.ServiceSummaries;
import io.ssyncd.daemon.control.RecordingReply;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlClientCredentials;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotConfiguredHandlers;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.files.ConflictDismissalResult;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetStatus.MemberCopyStatus;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.log.LogUnavailableException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the responses of the file set control commands against a fake file set service. */
class FileSetCommandsTest {
  private static final ControlClientCredentials ROOT =
      new ControlClientCredentials(System.getProperty("user.name"), ControlAccessRole.SECRETS);
  private static final ControlClientCredentials SECRETS =
      new ControlClientCredentials("54321", ControlAccessRole.SECRETS);
  private static final ControlClientCredentials OPERATOR =
      new ControlClientCredentials("54321", ControlAccessRole.GROUP);
  private static final ControlClientCredentials VIEWER =
      new ControlClientCredentials("54321", ControlAccessRole.VIEWERS);

  @TempDir Path dir;
  private FakeFileSets sets;
  private FileSetControlAndMonitoring part;

  @BeforeEach
  void open() throws IOException {
    sets = new FakeFileSets(makeWorldReadable(Files.createDirectory(dir.resolve("web"))));
    part = new FileSetControlAndMonitoring(sets);
  }

  /**
   * Makes the directory and its temporary parent world-readable. JUnit creates owner-only
   * directories, which would make every file count as private.
   */
  private Path makeWorldReadable(Path path) throws IOException {
    for (Path at : List.of(dir, path)) {
      Files.setPosixFilePermissions(at, PosixFilePermissions.fromString("rwxr-xr-x"));
    }
    return path;
  }

  private static ObjectNode request(String... pairs) {
    ObjectNode request = JsonNodeFactory.instance.objectNode().put("set", "web");
    for (int i = 0; i < pairs.length; i += 2) {
      request.put(pairs[i], pairs[i + 1]);
    }
    return request;
  }

  private RecordingReply sendRequest(
      ControlClientCredentials caller, String command, ObjectNode request) throws Exception {
    RecordingReply reply = new RecordingReply(caller);
    part.controlHandlers().get(command).handle(request, reply);
    return reply;
  }

  @Test
  void rejectsUnknownFileSetAndListsKnownOnes() throws Exception {
    for (String command : List.of("files-write", "files-restore", "files-diff", "files-history")) {
      RecordingReply reply = sendRequest(ROOT, command, request("set", "wbe"));
      assertThat(reply.exit).as(command).isEqualTo(ExitCode.REFUSED);
      assertThat(reply.error).as(command).containsSubsequence("wbe", "web");
    }
    assertThat(sendRequest(ROOT, "files-status", request("set", "wbe")).exit)
        .isEqualTo(ExitCode.REFUSED);
    assertThat(sets.receivedCalls).isEmpty();
  }

  @Test
  void mapsPublishResultToExitCode() throws Exception {
    sets.current = version(7, 0, RolloutState.PROVEN, null);
    sets.nextResult = CompletableFuture.completedFuture(version(9, 7, RolloutState.PROVEN, null));
    assertThat(runFilesWrite()).isEqualTo("0 live");
    sets.nextResult = CompletableFuture.completedFuture(version(7, 0, RolloutState.PROVEN, null));
    assertThat(runFilesWrite()).isEqualTo("0 unchanged");
    sets.nextResult =
        CompletableFuture.completedFuture(version(9, 7, RolloutState.BACK, "lb2: no"));
    assertThat(runFilesWrite()).isEqualTo("65 back");
    sets.nextResult =
        CompletableFuture.completedFuture(version(9, 7, RolloutState.DROPPED, "lb2: no"));
    assertThat(runFilesWrite()).isEqualTo("65 dropped");
    assertThat(runFilesWrite("dryRun")).isEqualTo("65 dropped");
    sets.nextResult = CompletableFuture.completedFuture(version(9, 7, RolloutState.DROPPED, null));
    assertThat(runFilesWrite("dryRun")).isEqualTo("0 dry-run");
    assertThat(sets.receivedCalls).last().isEqualTo("publish web Optional.empty  true false");
  }

  @Test
  void dismissCommandAsksForRetryIfMemberIsUnreachable() throws Exception {
    sets.dismissals = List.of(new ConflictDismissalResult("lb1", 2, null));
    assertThat(sendRequest(OPERATOR, "files-dismiss", request()).exit).isZero();

    sets.dismissals =
        List.of(
            new ConflictDismissalResult("lb1", 2, null),
            new ConflictDismissalResult("lb2", 1, "down"));
    RecordingReply reply = sendRequest(OPERATOR, "files-dismiss", request());
    assertThat(reply.exit).isEqualTo(ExitCode.TRY_AGAIN);
    assertThat(reply.result.at("/members/1/error").asText()).isEqualTo("down");
  }

  private String runFilesWrite(String... flags) throws Exception {
    ObjectNode request = request();
    List.of(flags).forEach(flag -> request.put(flag, true));
    RecordingReply reply = sendRequest(OPERATOR, "files-write", request);
    return reply.exit + " " + reply.result.path("result").asText();
  }

  @Test
  void publishCommandSuggestsRetryOnlyForTransientFailures() throws Exception {
    sets.nextResult =
        CompletableFuture.failedFuture(
            new FileSetRefusedException(
                FileSetRefusedException.RefusalReason.CHECK, "lb2: line 7: no such backend"));
    RecordingReply refused = sendRequest(ROOT, "files-write", request());
    assertThat(refused.exit).isEqualTo(ExitCode.REFUSED);
    assertThat(refused.error).isEqualTo("lb2: line 7: no such backend");

    sets.nextResult =
        CompletableFuture.failedFuture(
            new FileSetRefusedException(
                FileSetRefusedException.RefusalReason.CONFLICT, "version 9 of lb2 came first"));
    assertThat(sendRequest(ROOT, "files-write", request()).exit).isEqualTo(ExitCode.TRY_AGAIN);
    sets.nextResult =
        CompletableFuture.failedFuture(
            new FileSetRefusedException(
                FileSetRefusedException.RefusalReason.BUSY, "a.pem is still being written"));
    assertThat(sendRequest(ROOT, "files-write", request()).exit).isEqualTo(ExitCode.TRY_AGAIN);

    sets.nextResult = CompletableFuture.failedFuture(new LogUnavailableException("no majority"));
    assertThatThrownBy(() -> sendRequest(ROOT, "files-write", request()))
        .isInstanceOf(LogUnavailableException.class);
  }

  @Test
  void publishProgressNamesPendingMembers() throws Exception {
    sets.pendingVersion = version(9, 7, RolloutState.STAGED, null);
    sets.members = List.of(member("lb1", true, ""), member("lb2", false, "fetches 3 files"));
    RecordingReply reply =
        new RecordingReply(ROOT) {
          @Override
          public void sendItem(JsonNode item) {
            super.sendItem(item);
            sets.nextResult.complete(version(9, 7, RolloutState.PROVEN, null));
          }
        };
    part.controlHandlers().get("files-write").handle(request(), reply);

    assertThat(reply.items.get(0).path("step").asText())
        .containsSubsequence("checking", "lb2", "3 files");
    assertThat(reply.exit).isZero();
  }

  /**
   * The daemon reads the source directory with its own privileges, and the published files then
   * configure services on all members.
   */
  @Test
  void onlyRootMayPublishFromAnotherDirectory() throws Exception {
    sets.nextResult = CompletableFuture.completedFuture(version(9, 0, RolloutState.PROVEN, null));
    String from = Files.createDirectory(dir.resolve("new")).toString();
    for (ControlClientCredentials caller : List.of(SECRETS, OPERATOR)) {
      assertThatThrownBy(() -> sendRequest(caller, "files-write", request("from", from)))
          .isInstanceOf(NotPermittedException.class);
    }
    assertThat(sets.receivedCalls).isEmpty();
    assertThat(sendRequest(ROOT, "files-write", request("from", from)).exit).isZero();
    assertThat(sets.receivedCalls)
        .containsExactly("publish web Optional[" + from + "]  false false");
    RecordingReply hidden = sendRequest(ROOT, "files-write", request("from", from + "er"));
    assertThat(hidden.exit).isEqualTo(ExitCode.REFUSED);
    assertThat(hidden.error).contains(from + "er", "/home");
    assertThatThrownBy(() -> sendRequest(ROOT, "files-write", request("from", "new")))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void diffShowsContentOnlyToCallersWhoMayReadTheFile() throws Exception {
    sets.current = version(7, 0, RolloutState.PROVEN, null);
    sets.trees.put(
        "7",
        new Manifest(
            List.of(
                sets.file("all", 0644, "a\n"),
                sets.file("group", 0640, "a\n"),
                directory("keys", 0700),
                sets.file("keys/open", 0644, "a\n"),
                sets.file("own", 0600, "a\n"),
                sets.file("was-own", 0600, "a\n"))));
    sets.trees.put(
        "",
        new Manifest(
            List.of(
                sets.file("all", 0644, "b\n"),
                sets.file("group", 0640, "b\n"),
                directory("keys", 0700),
                sets.file("keys/open", 0644, "b\n"),
                sets.file("own", 0600, "b\n"),
                sets.file("was-own", 0644, "b\n"))));

    assertThat(pathsWithVisibleDiff(VIEWER, false)).containsExactly("all");
    assertThat(pathsWithVisibleDiff(OPERATOR, false)).containsExactly("all", "group");
    assertThat(pathsWithVisibleDiff(SECRETS, false)).containsExactly("all", "group");
    assertThat(pathsWithVisibleDiff(ROOT, false)).containsExactly("all", "group");
    assertThat(pathsWithVisibleDiff(ROOT, true)).hasSize(5);
    for (ControlClientCredentials caller : List.of(VIEWER, OPERATOR, SECRETS)) {
      assertThatThrownBy(() -> pathsWithVisibleDiff(caller, true))
          .isInstanceOf(NotPermittedException.class);
    }
  }

  private List<String> pathsWithVisibleDiff(ControlClientCredentials caller, boolean reveal)
      throws Exception {
    RecordingReply reply = sendRequest(caller, "files-diff", request().put("reveal", reveal));
    assertThat(reply.exit).isEqualTo(ExitCode.REFUSED);
    assertThat(reply.result.path("files")).hasSize(5);
    return reply.result.path("files").findParents("lines").stream()
        .map(file -> file.path("path").asText())
        .toList();
  }

  @Test
  void diffOmitsContentOfBinaryAndLargeFiles() throws Exception {
    sets.current = version(7, 0, RolloutState.PROVEN, null);
    sets.trees.put("7", new Manifest(List.of(sets.file("gone", 0644, "x\n"))));
    sets.trees.put(
        "",
        new Manifest(
            List.of(
                sets.file("binary", 0644, new byte[] {1, 0, 2}),
                sets.file("large", 0644, new byte[300 * 1024]),
                sets.file("latin", 0644, new byte[] {(byte) 0xe4}))));

    JsonNode files = sendRequest(ROOT, "files-diff", request()).result.path("files");

    assertThat(files.findValuesAsText("hidden")).containsExactly("binary", "large", "binary");
    assertThat(files.findValuesAsText("change"))
        .containsExactly("added", "removed", "added", "added");
    assertThat(files.path(1).path("lines").toString()).isEqualTo("[\"@@ line 1\",\"-x\"]");
  }

  /** Unpublished edits belong to no version, so their content is not in any member's blob store. */
  @Test
  void diffReadsUnpublishedEditsFromLiveDirectory() throws Exception {
    sets.current = version(7, 0, RolloutState.PROVEN, null);
    sets.trees.put("7", new Manifest(List.of(sets.file("a", 0644, "old\n"))));
    sets.trees.put(
        "", new Manifest(List.of(sets.file("a", 0644, "new\n"), sets.file("b", 0644, "gone\n"))));
    sets.contents.remove(Hash.of("new\n".getBytes(UTF_8)));
    sets.contents.remove(Hash.of("gone\n".getBytes(UTF_8)));
    Files.writeString(sets.set.path().resolve("a"), "new\n");
    Files.writeString(sets.set.path().resolve("b"), "something else");

    JsonNode files = sendRequest(ROOT, "files-diff", request()).result.path("files");

    assertThat(files.path(0).path("lines").toString())
        .isEqualTo("[\"@@ line 1\",\"-old\",\"+new\"]");
    assertThat(files.path(1).path("hidden").asText()).isEqualTo("elsewhere");
  }

  @Test
  void diffCommandReportsNoDifferenceForIdenticalFiles() throws Exception {
    sets.current = version(7, 0, RolloutState.PROVEN, null);
    sets.trees.put("7", new Manifest(List.of(sets.file("a", 0644, "x"))));
    sets.trees.put("", new Manifest(List.of(sets.file("a", 0644, "x"))));
    RecordingReply reply = sendRequest(VIEWER, "files-diff", request());
    assertThat(reply.exit).isZero();
    assertThat(reply.result.path("result").asText()).isEqualTo("equal");
  }

  @Test
  void fileHistoryListsOnlyVersionsThatChangedTheFile() throws Exception {
    sets.history.add(version(9, 8, RolloutState.PROVEN, null));
    sets.history.add(version(8, 7, RolloutState.PROVEN, null));
    sets.history.add(version(7, 3, RolloutState.PROVEN, null));
    sets.trees.put(
        "7", new Manifest(List.of(sets.file("a", 0644, "1"), sets.file("b", 0644, "1"))));
    sets.trees.put(
        "8", new Manifest(List.of(sets.file("a", 0644, "1"), sets.file("b", 0600, "1"))));
    sets.trees.put(
        "9", new Manifest(List.of(sets.file("a", 0644, "2"), sets.file("b", 0600, "1"))));

    assertThat(historyVersionNumbers("")).containsExactly("9", "8", "7");
    assertThat(historyVersionNumbers("a")).containsExactly("9", "7");
    assertThat(historyVersionNumbers("b")).containsExactly("8", "7");
    assertThat(sendRequest(VIEWER, "files-history", request("path", "c")).exit)
        .isEqualTo(ExitCode.NOT_FOUND);
  }

  private List<String> historyVersionNumbers(String path) throws Exception {
    return sendRequest(VIEWER, "files-history", request("path", path))
        .result
        .path("versions")
        .findValuesAsText("number");
  }

  private static MemberCopyStatus member(String name, boolean equal, String text) {
    return new MemberCopyStatus(name, true, 7, FakeFileSets.MANIFEST, equal, 0, text);
  }

  @Test
  void statusSucceedsOnlyWhenAllMembersHoldCurrentVersion() throws Exception {
    sets.members = List.of(member("lb1", true, ""), member("lb2", true, ""));
    assertThat(sendRequest(VIEWER, "files-status", request()).exit).as("no version").isEqualTo(65);
    sets.current = version(7, 0, RolloutState.PROVEN, null);
    assertThat(sendRequest(VIEWER, "files-status", request()).exit).isZero();
    sets.members = List.of(member("lb1", true, ""), member("lb2", false, "its check: no"));
    assertThat(sendRequest(VIEWER, "files-status", request()).exit).isEqualTo(65);
    JsonNode summary = ResponseJson.write(part.addSummary(ServiceSummaries.NONE));
    assertThat(summary.at("/files/0/apart").toString()).isEqualTo("[\"lb2\"]");
    assertThat(summary.toString()).as("everybody may see it").doesNotContain("check");

    assertThat(sets.receivedCalls).isEmpty();
    sendRequest(VIEWER, "files-status", request().put("verify", true));
    assertThat(sets.receivedCalls).containsExactly("verify web");
  }

  @Test
  void reloadAppliesAllFileSetSettingsExceptPathAndMembers() throws Exception {
    FileSet before = sets.set;
    FileSet next =
        new FileSet(
            "web",
            Path.of("/srv/elsewhere"),
            List.of("lb1"),
            List.of("/bin/true"),
            List.of(),
            false,
            List.of("x"),
            Duration.ofSeconds(2),
            3,
            List.of());
    part.applyReloadedFileSetSettings(before, List.of(next));
    assertThat(sets.set.path()).isEqualTo(before.path());
    assertThat(sets.set.members()).isEqualTo(before.members());
    assertThat(sets.set.check()).containsExactly("/bin/true");
    assertThat(sets.set.keep()).isEqualTo(3);

    assertThatThrownBy(() -> part.applyReloadedFileSetSettings(before, List.of()))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("restart");
  }

  @Test
  void errorNamesRequiredSettingWhenNoFileSetIsConfigured() throws Exception {
    assertThat(NotConfiguredHandlers.fileSets()).containsOnlyKeys(part.controlHandlers().keySet());
    RecordingReply reply = new RecordingReply(VIEWER);
    NotConfiguredHandlers.fileSets().get("files-status").handle(request(), reply);
    assertThat(reply.exit).isEqualTo(ExitCode.CONFIGURATION);
    assertThat(reply.error).contains("ssyncd.files.sets.NAME");
  }
}
