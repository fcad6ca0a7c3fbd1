package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Optional;

/**
 * The daemon's response to a command that may transfer leadership: {@code ssyncdctl switch}, {@code
 * maintenance}, {@code drain} or {@code quit}.
 */
public final class HandoverResponse extends JsonView {
  private static final String SUCCESSOR = "successor";
  private static final String FORCED = "forced";

  public HandoverResponse(JsonNode json) {
    super(json);
  }

  public boolean hasSuccessorName() {
    return json().hasNonNull(SUCCESSOR);
  }

  public String successorName() {
    return stringField(SUCCESSOR, "");
  }

  public boolean wasForced() {
    return json().hasNonNull(FORCED);
  }

  /** Returns why the daemon would have refused the command without {@code --force}. */
  public String overriddenRefusalReason() {
    return stringField(FORCED);
  }

  /** Returns the notice that the successor took the VIP, but that no probe counted. */
  public Optional<String> uncheckedNotice() {
    return Optional.of(field("unchecked")).filter(JsonNode::isTextual).map(JsonNode::asText);
  }

  /**
   * Returns the daemon's process ID if the command makes the daemon exit, so that the caller can
   * wait for the exit.
   */
  public long exitingDaemonPid() {
    return field("pid").asLong();
  }

  /**
   * Returns the extra time, in seconds, that the daemon needs to shut down. The caller adds it to
   * its timeout when it waits for the daemon to exit.
   */
  public long extraShutdownTimeoutSeconds() {
    return field("delaySeconds").asLong();
  }

  public boolean isActiveActive() {
    return field("activeActive").asBoolean();
  }
}
