package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalLong;

/** A member of the cluster, as the responding daemon sees it. */
public final class MemberView extends JsonView {
  private static final String READINESS = "readiness";

  public MemberView(JsonNode json) {
    super(json);
  }

  public String name() {
    return stringField("name");
  }

  public String address() {
    return stringField("address");
  }

  public String raftRole() {
    return stringField("role", "-");
  }

  public String lifecycleState() {
    return stringField("state", "-");
  }

  public boolean reachable() {
    return field("reachable").asBoolean();
  }

  public boolean isWitness() {
    return field("witness").asBoolean();
  }

  /**
   * Returns whether the member votes in elections, which it does not while it is joining. Returns
   * true if the field is missing.
   */
  public boolean isVoter() {
    return field("voter").asBoolean(true);
  }

  public boolean holdsVip() {
    return field("holdsVip").asBoolean();
  }

  public OptionalLong appliedIndex() {
    return optionalLongField("appliedIndex");
  }

  public OptionalLong lagInLogEntries() {
    return optionalLongField("lagEntries");
  }

  public OptionalLong lagMs() {
    return optionalLongField("lagMs");
  }

  /** Returns the milliseconds since the responding daemon last had contact with this member. */
  public OptionalLong millisSinceLastContact() {
    return optionalLongField("lastContactMs");
  }

  /** Returns whether the member is reachable and its HAProxy is active-active. */
  public boolean isActiveActive() {
    return field("balancer").isObject();
  }

  /** Returns whether the member is an active-active balancer that should receive clients. */
  public boolean isServing() {
    return field("balancer").path("serving").asBoolean();
  }

  public OptionalLong balancerLagMs() {
    return isActiveActive()
        ? OptionalLong.of(field("balancer").path("lagMs").asLong())
        : OptionalLong.empty();
  }

  /** Returns when the member last served clients successfully, if there is a record. */
  public Optional<Instant> lastServed() {
    return Optional.ofNullable(field("lastServed").textValue()).map(Instant::parse);
  }

  /**
   * Returns whether the response includes the member's failover readiness. A daemon of release
   * 1.0.0 does not report it.
   */
  public boolean hasReadinessReport() {
    return json().has(READINESS);
  }

  public ReadinessView readinessReport() {
    return new ReadinessView(field(READINESS));
  }

  /** Returns how far the member's clock is ahead of the responding host's. */
  public OptionalDouble clockOffsetMs() {
    JsonNode offset = field("clockOffsetMs");
    return offset.isNumber() ? OptionalDouble.of(offset.asDouble()) : OptionalDouble.empty();
  }

  /**
   * A member's report of whether it could take over after a failover without delay or data loss.
   */
  public static final class ReadinessView extends JsonView {

    ReadinessView(JsonNode json) {
      super(json);
    }

    public String overallReadiness() {
      return stringField("state");
    }

    /**
     * Returns whether the member itself reported its failover readiness. Returns false if the
     * member runs an older release that cannot report it.
     */
    public boolean wasReportedByMember() {
      return field("reported").asBoolean(true);
    }

    public List<ComponentReadiness> readinessPerComponent() {
      return mapArrayElements(field("subjects"), ComponentReadiness::new);
    }
  }

  /** The failover readiness of one component of a member, such as a farm or a file set. */
  public static final class ComponentReadiness extends JsonView {

    ComponentReadiness(JsonNode json) {
      super(json);
    }

    public String componentName() {
      return stringField("subject");
    }

    public String problemDescription() {
      return stringField("reason");
    }

    public boolean isProblemDueToDeliberateSetting() {
      return field("deliberate").asBoolean();
    }

    /**
     * Returns how this component's problem would affect a failover to the member, such as {@code
     * delay} or {@code outage}. Returns {@code none} if the field is missing.
     */
    public String failoverImpact() {
      return stringField("impact", "none");
    }
  }
}
