package io.ssyncd.testkit.release;

import static io.ssyncd.testkit.ControlCall.newRequest;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ControlCall;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.DaemonMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;

/**
 * Sends control socket requests to a daemon that must be running. A missing response throws an
 * unchecked exception.
 */
public final class TestbedRequests {
  private TestbedRequests() {}

  /** Sends a request and returns the reply, whatever its exit code. */
  public static ControlCall.Reply send(DaemonMember member, ObjectNode request) {
    try {
      return ControlCall.send(member.controlSocket(), request, DaemonCluster.TIMEOUT);
    } catch (IOException e) {
      throw new UncheckedIOException(member.name() + " did not answer " + request, e);
    }
  }

  /**
   * Sends a request that must succeed.
   *
   * @throws AssertionError if the exit code is not 0
   */
  public static ControlCall.Reply sendExpectingSuccess(DaemonMember member, ObjectNode request) {
    ControlCall.Reply reply = send(member, request);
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
  public static List<JsonNode> fetchReplicatedRecords(DaemonMember member, String kind) {
    return sendExpectingSuccess(member, newRequest("show").put("kind", kind).put("reveal", true))
        .items();
  }

  /** Returns the published versions of the testbed's file set, newest first. */
  public static JsonNode fetchFileSetVersions(DaemonMember member) {
    return sendExpectingSuccess(
            member, newRequest("files-history").put("set", ReleaseTestbed.FILE_SET))
        .result()
        .path("versions");
  }

  /** Returns the status of the testbed's dataset, including the list of its snapshots. */
  public static JsonNode fetchDatasetStatus(DaemonMember member) {
    return send(member, newRequest("data-status").put("set", ReleaseTestbed.DATASET))
        .result()
        .path("sets")
        .path(0);
  }
}
