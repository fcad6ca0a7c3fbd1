package io.ssyncd.testkit.mishap;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.testkit.ControlSocketClient;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One member's response to the control command {@code status}.
 *
 * @param exitCode the exit code, or {@link #NO_RESPONSE}
 * @param json the status document; a missing node if the member did not respond
 * @param error the reason why there is no status document, or null on success
 */
record StatusCommandResult(
    SimulatedBalancerHost balancer, int exitCode, JsonNode json, @Nullable String error) {
  static final int NO_RESPONSE = -1;

  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  static StatusCommandResult fetchFrom(SimulatedBalancerHost balancer) {
    try {
      ControlSocketClient.Reply reply =
          ControlSocketClient.send(
              balancer.daemon().controlSocket(), ControlSocketClient.newRequest("status"), TIMEOUT);
      return new StatusCommandResult(balancer, reply.exitCode(), reply.result(), reply.error());
    } catch (IOException e) {
      return new StatusCommandResult(
          balancer, NO_RESPONSE, MissingNode.getInstance(), e.getMessage());
    }
  }

  boolean reportsHealthy() {
    return exitCode == 0;
  }

  /**
   * Returns the name of the leader according to this member, or an empty string if the member knows
   * no leader.
   */
  String leader() {
    return json.path("leader").asText("");
  }

  /** Returns whether this member is the leader, holds the VIP and replicates its sessions. */
  boolean isActiveLeaderHoldingVip() {
    return json.path("state").asText().equals("INGESTING")
        && json.path("keepalived").path("vip").asText().equals("here");
  }

  /**
   * Returns the member's warnings as a map from warning code to text. If a code occurs several
   * times, the first text is kept.
   */
  Map<String, String> warnings() {
    Map<String, String> texts = new TreeMap<>();
    for (JsonNode warning : json.path("warnings")) {
      texts.putIfAbsent(warning.path("code").asText(), warning.path("text").asText());
    }
    return texts;
  }

  String describeStateAndWarnings() {
    if (error != null) {
      return balancer + ": no status (" + error + ")";
    }
    StringBuilder text =
        new StringBuilder(
            "%s: exit %d, %s, %s, VIP %s, track file %s"
                .formatted(
                    balancer,
                    exitCode,
                    json.path("role").asText(),
                    json.path("state").asText(),
                    json.path("keepalived").path("vip").asText(),
                    json.path("keepalived").path("track").asText()));
    for (JsonNode warning : json.path("warnings")) {
      text.append("\n  " + warning.path("code").asText() + ": " + warning.path("text").asText());
    }
    return text.toString();
  }
}
