package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.StreamSupport;

/**
 * Records the edits of one round and asserts what became of them. It uses only what an operator
 * has: the directories and the control socket. No method waits, so the caller retries until the
 * cluster is quiescent.
 */
final class EditOracle {
  /** The message that the file set's check script prints when it rejects the files. */
  static final String REFUSAL = "both frontends use port";

  /** The acceptable outcomes of a user's last write to a path. */
  enum Outcome {
    /** The write is in the current version of the file set. */
    LIVE,
    /** The write is in a version that every member reloaded and that a later version replaced. */
    SUPERSEDED,
    /**
     * The edited file is still on the author's disk, and that member warns that the edit is
     * unpublished.
     */
    UNPUBLISHED,
    /** The write is in a conflict copy that every member reports. */
    PRESERVED
  }

  private final FileSetTestCluster sets;
  private final List<TestClusterMember> members;
  private final long versionBefore;
  private final List<UserEdit> edits = new ArrayList<>();

  /**
   * Starts recording a round of edits. No file set version may be in progress when this is called.
   */
  EditOracle(FileSetTestCluster sets) throws IOException {
    this.sets = sets;
    this.members = sets.cluster.members();
    this.versionBefore =
        history(members.get(0)).stream().mapToLong(EditOracle::versionNumber).max().orElse(0);
  }

  void record(UserEdit edit) {
    edits.add(edit);
  }

  /** The edits that no later edit on the same member replaced. */
  List<UserEdit> lastEdits() {
    List<UserEdit> last = new ArrayList<>();
    for (UserEdit edit : edits) {
      last.removeIf(earlier -> earlier.member().equals(edit.member()) && earlier.overlaps(edit));
      last.add(edit);
    }
    return last;
  }

  /** Whether another member made a different change to the same path, or above or below it. */
  private boolean isContested(UserEdit edit) {
    List<UserEdit> overlapping = edits.stream().filter(edit::overlaps).toList();
    return overlapping.stream().anyMatch(other -> !other.member().equals(edit.member()))
        && !overlapping.stream().allMatch(edit::hasSameEffectAs);
  }

  long contestedPaths() {
    return edits.stream().filter(this::isContested).map(UserEdit::path).distinct().count();
  }

  /** The versions that were proposed during this round, as a member knows them. */
  List<JsonNode> newVersions(TestClusterMember member) throws IOException {
    return history(member).stream()
        .filter(version -> versionNumber(version) > versionBefore)
        .toList();
  }

  /** The members that warn that the check refuses their edits. */
  List<TestClusterMember> membersWithRefusedEdits() {
    return sets.cluster.runningMembers().stream()
        .filter(member -> member.status().filter(EditOracle::reportsRefusedEdits).isPresent())
        .toList();
  }

  private static boolean reportsRefusedEdits(JsonNode status) {
    return warnings(status, "files-unpublished").contains(REFUSAL);
  }

  /**
   * Asserts that no version is in progress and that every member holds exactly the current one.
   *
   * @param refused members that may have edits on top of the current version
   */
  void assertConverged(List<TestClusterMember> refused) throws IOException {
    long current = versionNumber(FileSetTestCluster.status(members.get(0)).path("current"));
    assertNoVersionInProgress(current, refused);
    List<TestClusterMember> clean =
        members.stream().filter(member -> !refused.contains(member)).toList();
    assertThat(clean).as("members without refused edits").isNotEmpty();
    for (TestClusterMember member : clean.subList(1, clean.size())) {
      assertThat(sets.readTree(member))
          .as("the files of %s and %s", member.name(), clean.get(0).name())
          .isEqualTo(sets.readTree(clean.get(0)));
    }
    // The diff comes last because it makes the daemon rescan its files, which would hide an edit
    // that the daemon had missed.
    assertThat(diff(clean.get(0), current)).as("differences from version %d", current).isEmpty();
    assertNoVersionInProgress(current, refused);
  }

  private void assertNoVersionInProgress(long current, List<TestClusterMember> refused) {
    for (TestClusterMember member : members) {
      JsonNode status = FileSetTestCluster.status(member);
      boolean atRest =
          status.path("coming").isNull()
              && versionNumber(status.path("current")) == current
              && (status.path("equal").asBoolean() || !refused.isEmpty());
      assertThat(atRest).as("%s is at rest at %d: %s", member.name(), current, status).isTrue();
    }
  }

  /**
   * Asserts that every uncontested edit took effect on all members.
   *
   * @param exempt members whose edits the service had a reason to reject
   */
  void assertUncontestedEditsAreLive(List<String> exempt) {
    for (UserEdit edit : lastEdits()) {
      if (!isContested(edit) && !exempt.contains(edit.member())) {
        for (TestClusterMember member : members) {
          assertThat(isInPlace(member, edit))
              .as("the uncontested edit [%s] is live on %s", edit, member.name())
              .isTrue();
        }
      }
    }
  }

  /** Asserts that no last write is lost, and returns the outcome of each. */
  List<Outcome> assertNoWriteIsLost(List<TestClusterMember> refused) throws IOException {
    List<Outcome> outcomes = new ArrayList<>();
    for (UserEdit edit : lastEdits()) {
      if (edit.isWrite()) {
        outcomes.add(outcomeOf(edit, refused));
      }
    }
    return outcomes;
  }

  private Outcome outcomeOf(UserEdit write, List<TestClusterMember> refused) throws IOException {
    TestClusterMember author = sets.cluster.member(write.member());
    TestClusterMember clean =
        members.stream().filter(each -> !refused.contains(each)).findFirst().get();
    if (isInPlace(clean, write)) {
      return Outcome.LIVE;
    }
    if (refused.contains(author) && isInPlace(author, write)) {
      return Outcome.UNPUBLISHED;
    }
    if (wasInProvenVersion(clean, write)) {
      return Outcome.SUPERSEDED;
    }
    List<String> copies = copiesOf(write);
    assertThat(copies).as("copies of [%s], which is in no version", write).isNotEmpty();
    for (TestClusterMember member : members) {
      ControlSocketClient.Reply status =
          member.sendRequest(ControlSocketClient.newRequest("status"));
      assertThat(warnings(status.result(), "files-displaced"))
          .as("files-displaced on %s, for [%s]", member.name(), write)
          .containsAnyOf(copies.toArray(String[]::new));
      assertThat(status.exitCode()).as("exit code of status on %s", member.name()).isEqualTo(1);
    }
    return Outcome.PRESERVED;
  }

  private boolean isInPlace(TestClusterMember member, UserEdit edit) {
    return edit.isWrite()
        ? sets.readFile(member, edit.path()).equals(edit.content() + "\n")
        : !Files.exists(sets.fileSetDirectory(member).resolve(edit.path()));
  }

  /**
   * Returns whether a fully reloaded version of this round contained the write. The member no
   * longer has that content, so a diff against such a version shows the content as a removed line.
   */
  private boolean wasInProvenVersion(TestClusterMember member, UserEdit write) throws IOException {
    for (JsonNode version : newVersions(member)) {
      if (version.path("state").asText().equals("proven")) {
        for (JsonNode file : diff(member, versionNumber(version))) {
          if (file.path("path").asText().equals(write.path())
              && file.toString().contains("-" + write.content())) {
            return true;
          }
        }
      }
    }
    return false;
  }

  /**
   * Returns the paths, as the daemons see them, of all conflict copies on any member that contain
   * exactly this write.
   */
  private List<String> copiesOf(UserEdit write) throws IOException {
    List<String> copies = new ArrayList<>();
    for (TestClusterMember member : members) {
      Path conflictDirectory = sets.fileSetDirectory(member).resolve(".ssyncd/aside");
      for (Path copy :
          Files.exists(conflictDirectory)
              ? DirectoryFileListing.listRegularFiles(conflictDirectory)
              : List.<Path>of()) {
        if (Files.readString(copy).equals(write.content() + "\n")) {
          copies.add(
              sets.path().resolve(sets.fileSetDirectory(member).relativize(copy)).toString());
        }
      }
    }
    return copies;
  }

  /** Asserts that {@code status} exits with 0 on every member. */
  void assertHealthy() throws IOException {
    for (TestClusterMember member : members) {
      ControlSocketClient.Reply status =
          member.sendRequest(ControlSocketClient.newRequest("status"));
      assertThat(status.exitCode())
          .as("exit code of status on %s, with %s", member.name(), status.result().get("warnings"))
          .isZero();
    }
  }

  /** The warnings of a status document that have the code, as JSON text; empty if it has none. */
  static String warnings(JsonNode status, String code) {
    StringBuilder text = new StringBuilder();
    for (JsonNode warning : status.path("warnings")) {
      if (warning.path("code").asText().equals(code)) {
        text.append(warning);
      }
    }
    return text.toString();
  }

  private static List<JsonNode> history(TestClusterMember member) throws IOException {
    JsonNode versions = sendExpectingSuccess(member, request("files-history")).path("versions");
    return StreamSupport.stream(versions.spliterator(), false).toList();
  }

  private static JsonNode diff(TestClusterMember member, long version) throws IOException {
    ObjectNode request = request("files-diff").put("of", Long.toString(version));
    return sendExpectingSuccess(member, request.put("reveal", true)).required("files");
  }

  static ObjectNode request(String command) {
    return ControlSocketClient.newRequest(command).put("set", FileSetTestCluster.SET);
  }

  private static JsonNode sendExpectingSuccess(TestClusterMember member, ObjectNode request)
      throws IOException {
    ControlSocketClient.Reply reply = member.sendRequest(request);
    assertThat(reply.error()).as("the error of %s on %s", request, member.name()).isNull();
    return reply.result();
  }

  private static long versionNumber(JsonNode version) {
    return version.path("number").asLong();
  }
}
