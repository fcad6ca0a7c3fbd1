package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/** The daemon's response to {@code ssyncdctl drill}. */
public final class DrillResponse extends JsonView {

  public DrillResponse(JsonNode json) {
    super(json);
  }

  /** Returns the sentences that say how the drill ended. */
  public String summary() {
    return stringField("text");
  }

  public boolean isActiveActive() {
    return field("activeActive").asBoolean();
  }

  public List<StandbyResult> standbys() {
    return mapArrayElements(field("standbys"), StandbyResult::new);
  }

  /** The result of the handover to one standby and back. */
  public static final class StandbyResult extends JsonView {

    StandbyResult(JsonNode json) {
      super(json);
    }

    public String name() {
      return stringField("name");
    }

    /** Returns {@code passed}, {@code failed} or {@code skipped}. */
    public String result() {
      return stringField("result");
    }

    public String cause() {
      return stringField("why", "");
    }

    public long probeCount() {
      return field("probes").asLong();
    }

    public OptionalLong interruptionMs() {
      return optionalLongField("interruptionMs");
    }

    /** Returns the time from the handover until all active-active balancers had caught up. */
    public OptionalLong lagMs() {
      return optionalLongField("lagMs");
    }

    public Optional<Boolean> sessionsComplete() {
      return Optional.of(field("sessionsComplete"))
          .filter(JsonNode::isBoolean)
          .map(JsonNode::asBoolean);
    }
  }
}
