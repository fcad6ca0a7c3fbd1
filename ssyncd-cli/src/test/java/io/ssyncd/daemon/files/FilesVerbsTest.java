package io.ssyncd.daemon.files;

import static io.ssyncd.daemon.files.FakeFileSets.directory;
import static io.ssyncd.daemon.files.FakeFileSets.version;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.RecordingReply;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlClientCredentials;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.files.Dismissal;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetStatus.MemberCopyStatus;
import io.ssyncd.files.FileSetVersion.State;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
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
class FilesVerbsTest {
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
  private FileSetServicePart part;

  @BeforeEach
  void open() throws IOException {
    sets = new FakeFileSets(open(Files.createDirectory(dir.resolve("web"))));
    part = new FileSetServicePart(sets);
  }

  /**
   * Makes the directory and its temporary parent world-readable. JUnit creates owner-only
   * directories, which would make every file count as private.
   */
  private Path open(Path path) throws IOException {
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

  private RecordingReply ask(ControlClientCredentials who, String verb, ObjectNode request)
      throws Exception {
    RecordingReply heard = new RecordingReply(who);
    part.controlHandlers().get(verb).handle(request, heard);
    return heard;
  }

  @Test
  void rejectsUnknownFileSetAndListsKnownOnes() throws Exception {
    for (String verb : List.of("files-write", "files-restore", "files-diff", "files-history")) {
      RecordingReply heard = ask(ROOT, verb, request("set", "wbe"));
      assertThat(heard.exit).as(verb).isEqualTo(ExitCode.REFUSED);
      assertThat(heard.error).as(verb).containsSubsequence("wbe", "web");
    }
    assertThat(ask(ROOT, "files-status", request("set", "wbe")).exit).isEqualTo(ExitCode.REFUSED);
    assertThat(sets.receivedCalls).isEmpty();
  }

  @Test
  void mapsPublishResultToExitCode() throws Exception {
    sets.current = version(7, 0, State.PROVEN, null);
    sets.nextResult = CompletableFuture.completedFuture(version(9, 7, State.PROVEN, null));
    assertThat(written()).isEqualTo("0 live");
    sets.nextResult = CompletableFuture.completedFuture(version(7, 0, State.PROVEN, null));
    assertThat(written()).isEqualTo("0 unchanged");
    sets.nextResult = CompletableFuture.completedFuture(version(9, 7, State.BACK, "lb2: no"));
    assertThat(written()).isEqualTo("65 back");
    sets.nextResult = CompletableFuture.completedFuture(version(9, 7, State.DROPPED, "lb2: no"));
    assertThat(written()).isEqualTo("65 dropped");
    assertThat(written("dryRun")).isEqualTo("65 dropped");
    sets.nextResult = CompletableFuture.completedFuture(version(9, 7, State.DROPPED, null));
    assertThat(written("dryRun")).isEqualTo("0 dry-run");
    assertThat(sets.receivedCalls).last().isEqualTo("publish web Optional.empty  true false");
  }

  @Test
  void dismissAsksForARetryIfAMemberDidNotRespond() throws Exception {
    sets.dismissals = List.of(new Dismissal("lb1", 2, null));
    assertThat(ask(OPERATOR, "files-dismiss", request()).exit).isZero();

    sets.dismissals = List.of(new Dismissal("lb1", 2, null), new Dismissal("lb2", 1, "down"));
    RecordingReply heard = ask(OPERATOR, "files-dismiss", request());
    assertThat(heard.exit).isEqualTo(ExitCode.TRY_AGAIN);
    assertThat(heard.result.at("/members/1/error").asText()).isEqualTo("down");
  }

  private String written(String... flags) throws Exception {
    ObjectNode request = request();
    List.of(flags).forEach(flag -> request.put(flag, true));
    RecordingReply heard = ask(OPERATOR, "files-write", request);
    return heard.exit + " " + heard.result.path("result").asText();
  }

  @Test
  void failedCheckIsPermanentErrorButConflictIsRetryable() throws Exception {
    sets.nextResult =
        CompletableFuture.failedFuture(
            new RefusedException(RefusedException.Reason.CHECK, "lb2: line 7: no such backend"));
    RecordingReply refused = ask(ROOT, "files-write", request());
    assertThat(refused.exit).isEqualTo(ExitCode.REFUSED);
    assertThat(refused.error).isEqualTo("lb2: line 7: no such backend");

    sets.nextResult =
        CompletableFuture.failedFuture(
            new RefusedException(RefusedException.Reason.CONFLICT, "version 9 of lb2 came first"));
    assertThat(ask(ROOT, "files-write", request()).exit).isEqualTo(ExitCode.TRY_AGAIN);
    sets.nextResult =
        CompletableFuture.failedFuture(
            new RefusedException(RefusedException.Reason.BUSY, "a.pem is still being written"));
    assertThat(ask(ROOT, "files-write", request()).exit).isEqualTo(ExitCode.TRY_AGAIN);

    sets.nextResult = CompletableFuture.failedFuture(new LogUnavailableException("no majority"));
    assertThatThrownBy(() -> ask(ROOT, "files-write", request()))
        .isInstanceOf(LogUnavailableException.class);
  }

  @Test
  void publishProgressNamesPendingMembers() throws Exception {
    sets.coming = version(9, 7, State.STAGED, null);
    sets.members = List.of(member("lb1", true, ""), member("lb2", false, "fetches 3 files"));
    RecordingReply heard =
        new RecordingReply(ROOT) {
          @Override
          public void sendItem(JsonNode item) {
            super.sendItem(item);
            sets.nextResult.complete(version(9, 7, State.PROVEN, null));
          }
        };
    part.controlHandlers().get("files-write").handle(request(), heard);

    assertThat(heard.items.get(0).path("step").asText())
        .containsSubsequence("checking", "lb2", "3 files");
    assertThat(heard.exit).isZero();
  }

  /**
   * The daemon reads the source directory with its own privileges, and the published files then
   * configure services on all members.
   */
  @Test
  void onlyRootMayPublishFromAnotherDirectory() throws Exception {
    sets.nextResult = CompletableFuture.completedFuture(version(9, 0, State.PROVEN, null));
    String from = Files.createDirectory(dir.resolve("new")).toString();
    for (ControlClientCredentials who : List.of(SECRETS, OPERATOR)) {
      assertThatThrownBy(() -> ask(who, "files-write", request("from", from)))
          .isInstanceOf(NotPermittedException.class);
    }
    assertThat(sets.receivedCalls).isEmpty();
    assertThat(ask(ROOT, "files-write", request("from", from)).exit).isZero();
    assertThat(sets.receivedCalls)
        .containsExactly("publish web Optional[" + from + "]  false false");
    RecordingReply hidden = ask(ROOT, "files-write", request("from", from + "er"));
    assertThat(hidden.exit).isEqualTo(ExitCode.REFUSED);
    assertThat(hidden.error).contains(from + "er", "/home");
    assertThatThrownBy(() -> ask(ROOT, "files-write", request("from", "new")))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void diffShowsContentOnlyToCallersWhoMayReadTheFile() throws Exception {
    sets.current = version(7, 0, State.PROVEN, null);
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

    assertThat(shown(VIEWER, false)).containsExactly("all");
    assertThat(shown(OPERATOR, false)).containsExactly("all", "group");
    assertThat(shown(SECRETS, false)).containsExactly("all", "group");
    assertThat(shown(ROOT, false)).containsExactly("all", "group");
    assertThat(shown(ROOT, true)).hasSize(5);
    for (ControlClientCredentials who : List.of(VIEWER, OPERATOR, SECRETS)) {
      assertThatThrownBy(() -> shown(who, true)).isInstanceOf(NotPermittedException.class);
    }
  }

  private List<String> shown(ControlClientCredentials who, boolean reveal) throws Exception {
    RecordingReply heard = ask(who, "files-diff", request().put("reveal", reveal));
    assertThat(heard.exit).isEqualTo(ExitCode.REFUSED);
    assertThat(heard.result.path("files")).hasSize(5);
    return heard.result.path("files").findParents("lines").stream()
        .map(file -> file.path("path").asText())
        .toList();
  }

  @Test
  void diffMarksBinaryAndLargeFilesAsHidden() throws Exception {
    sets.current = version(7, 0, State.PROVEN, null);
    sets.trees.put("7", new Manifest(List.of(sets.file("gone", 0644, "x\n"))));
    sets.trees.put(
        "",
        new Manifest(
            List.of(
                sets.file("binary", 0644, new byte[] {1, 0, 2}),
                sets.file("large", 0644, new byte[300 * 1024]),
                sets.file("latin", 0644, new byte[] {(byte) 0xe4}))));

    JsonNode files = ask(ROOT, "files-diff", request()).result.path("files");

    assertThat(files.findValuesAsText("hidden")).containsExactly("binary", "large", "binary");
    assertThat(files.findValuesAsText("change"))
        .containsExactly("added", "removed", "added", "added");
    assertThat(files.path(1).path("lines").toString()).isEqualTo("[\"@@ line 1\",\"-x\"]");
  }

  /** Unpublished edits belong to no version, so their content is not in any member's blob store. */
  @Test
  void diffReadsUnpublishedEditsFromLiveDirectory() throws Exception {
    sets.current = version(7, 0, State.PROVEN, null);
    sets.trees.put("7", new Manifest(List.of(sets.file("a", 0644, "old\n"))));
    sets.trees.put(
        "", new Manifest(List.of(sets.file("a", 0644, "new\n"), sets.file("b", 0644, "gone\n"))));
    sets.contents.remove(Hash.of("new\n".getBytes(UTF_8)));
    sets.contents.remove(Hash.of("gone\n".getBytes(UTF_8)));
    Files.writeString(sets.set.path().resolve("a"), "new\n");
    Files.writeString(sets.set.path().resolve("b"), "something else");

    JsonNode files = ask(ROOT, "files-diff", request()).result.path("files");

    assertThat(files.path(0).path("lines").toString())
        .isEqualTo("[\"@@ line 1\",\"-old\",\"+new\"]");
    assertThat(files.path(1).path("hidden").asText()).isEqualTo("elsewhere");
  }

  @Test
  void diffOfIdenticalTreesReportsEqual() throws Exception {
    sets.current = version(7, 0, State.PROVEN, null);
    sets.trees.put("7", new Manifest(List.of(sets.file("a", 0644, "x"))));
    sets.trees.put("", new Manifest(List.of(sets.file("a", 0644, "x"))));
    RecordingReply heard = ask(VIEWER, "files-diff", request());
    assertThat(heard.exit).isZero();
    assertThat(heard.result.path("result").asText()).isEqualTo("equal");
  }

  @Test
  void fileHistoryListsOnlyVersionsThatChangedTheFile() throws Exception {
    sets.history.add(version(9, 8, State.PROVEN, null));
    sets.history.add(version(8, 7, State.PROVEN, null));
    sets.history.add(version(7, 3, State.PROVEN, null));
    sets.trees.put(
        "7", new Manifest(List.of(sets.file("a", 0644, "1"), sets.file("b", 0644, "1"))));
    sets.trees.put(
        "8", new Manifest(List.of(sets.file("a", 0644, "1"), sets.file("b", 0600, "1"))));
    sets.trees.put(
        "9", new Manifest(List.of(sets.file("a", 0644, "2"), sets.file("b", 0600, "1"))));

    assertThat(numbers("")).containsExactly("9", "8", "7");
    assertThat(numbers("a")).containsExactly("9", "7");
    assertThat(numbers("b")).containsExactly("8", "7");
    assertThat(ask(VIEWER, "files-history", request("path", "c")).exit)
        .isEqualTo(ExitCode.NOT_FOUND);
  }

  private List<String> numbers(String path) throws Exception {
    return ask(VIEWER, "files-history", request("path", path))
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
    assertThat(ask(VIEWER, "files-status", request()).exit).as("no version").isEqualTo(65);
    sets.current = version(7, 0, State.PROVEN, null);
    assertThat(ask(VIEWER, "files-status", request()).exit).isZero();
    sets.members = List.of(member("lb1", true, ""), member("lb2", false, "its check: no"));
    assertThat(ask(VIEWER, "files-status", request()).exit).isEqualTo(65);
    assertThat(part.statusJson().path(0).path("apart").toString()).isEqualTo("[\"lb2\"]");
    assertThat(part.statusJson().toString()).as("everybody may see it").doesNotContain("check");

    assertThat(sets.receivedCalls).isEmpty();
    ask(VIEWER, "files-status", request().put("verify", true));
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
            3);
    part.reconfigure(before, List.of(next));
    assertThat(sets.set.path()).isEqualTo(before.path());
    assertThat(sets.set.members()).isEqualTo(before.members());
    assertThat(sets.set.check()).containsExactly("/bin/true");
    assertThat(sets.set.keep()).isEqualTo(3);

    assertThatThrownBy(() -> part.reconfigure(before, List.of()))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("restart");
  }

  @Test
  void explainsConfigurationWhenNoFileSetsExist() throws Exception {
    assertThat(NoFileSetsHandler.handlersByName())
        .containsOnlyKeys(part.controlHandlers().keySet());
    RecordingReply heard = new RecordingReply(VIEWER);
    NoFileSetsHandler.handlersByName().get("files-status").handle(request(), heard);
    assertThat(heard.exit).isEqualTo(ExitCode.CONFIGURATION);
    assertThat(heard.error).contains("ssyncd.files.sets.NAME");
  }
}
