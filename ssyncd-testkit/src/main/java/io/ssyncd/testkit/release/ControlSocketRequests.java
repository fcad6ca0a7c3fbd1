package io.ssyncd.testkit.release;

import static io.ssyncd.testkit.ControlSocketClient.newRequest;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.stream.Stream;

/**
 * Sends control socket requests to a daemon that must be running. A missing response throws an
 * unchecked exception.
 */
public final class ControlSocketRequests {
  private ControlSocketRequests() {}

  /** Sends a request and returns the reply, whatever its exit code. */
  public static ControlSocketClient.Reply send(TestClusterMember member, ObjectNode request) {
    try {
      return ControlSocketClient.send(member.controlSocket(), request, DaemonCluster.TIMEOUT);
    } catch (IOException e) {
      throw new UncheckedIOException(member.name() + " did not answer " + request, e);
    }
  }

  /**
   * Sends a request that must succeed.
   *
   * @throws AssertionError if the exit code is not 0
   */
  public static ControlSocketClient.Reply sendExpectingSuccess(
      TestClusterMember member, ObjectNode request) {
    ControlSocketClient.Reply reply = send(member, request);
    if (reply.exitCode() != 0) {
      throw new AssertionError(
          request + " failed with " + reply + member.describeStatusAndLogTail());
    }
    return reply;
  }

  /**
   * Returns all records of a kind in the member's replicated state, as {@code ssyncdctl show} lists
   * them.
   */
  public static List<JsonNode> fetchReplicatedRecords(TestClusterMember member, String kind) {
    return sendExpectingSuccess(member, newRequest("show").put("kind", kind).put("reveal", true))
        .items();
  }

  /** Returns the published versions of the testbed's file set, newest first. */
  public static JsonNode fetchFileSetVersions(TestClusterMember member) {
    return sendExpectingSuccess(
            member, newRequest("files-history").put("set", ReleaseTestbed.FILE_SET))
        .result()
        .path("versions");
  }

  public static JsonNode fetchDatasetStatus(TestClusterMember member) {
    return send(member, newRequest("data-status").put("set", ReleaseTestbed.DATASET))
        .result()
        .path("sets")
        .path(0);
  }

  /** Returns the status of the testbed's shared directory, which must be healthy. */
  public static JsonNode fetchDirectoryStatus(TestClusterMember member) {
    return sendExpectingSuccess(member, newRequest("directories-status"))
        .result()
        .path("sets")
        .path(0);
  }

  /**
   * Returns the replicated overrides, without the fields that depend on the process or on the
   * current time.
   */
  public static List<JsonNode> fetchOverrides(TestClusterMember member) {
    return Stream.of("haproxy-server", "haproxy-map")
        .flatMap(kind -> fetchReplicatedRecords(member, kind).stream())
        .<JsonNode>map(item -> ((ObjectNode) item).remove(List.of("name", "text")))
        .toList();
  }
}
