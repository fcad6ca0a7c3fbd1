package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.OptionalDouble;
import java.util.OptionalLong;

/** A member of the cluster, as the responding daemon sees it. */
public final class MemberView extends JsonView {
  private static final String READINESS = "readiness";

  public MemberView(JsonNode json) {
    super(json);
  }

  public String name() {
    return string("name");
  }

  public String address() {
    return string("address");
  }

  public String role() {
    return string("role", "-");
  }

  public String state() {
    return string("state", "-");
  }

  public boolean reachable() {
    return field("reachable").asBoolean();
  }

  public boolean witness() {
    return field("witness").asBoolean();
  }

  /** Returns false while the member is joining. The default is true. */
  public boolean voter() {
    return field("voter").asBoolean(true);
  }

  public boolean holdsVip() {
    return field("holdsVip").asBoolean();
  }

  public OptionalLong appliedIndex() {
    return optionalLong("appliedIndex");
  }

  public OptionalLong lagEntries() {
    return optionalLong("lagEntries");
  }

  public OptionalLong lagMs() {
    return optionalLong("lagMs");
  }

  /** Returns the time since the last contact. */
  public OptionalLong lastContactMs() {
    return optionalLong("lastContactMs");
  }

  /** Returns false for a 1.0.0 daemon, which does not report readiness. */
  public boolean hasReadiness() {
    return json().has(READINESS);
  }

  public Readiness readiness() {
    return new Readiness(field(READINESS));
  }

  /** Returns how far the member's clock is ahead of the responding host's. */
  public OptionalDouble clockOffsetMs() {
    JsonNode offset = field("clockOffsetMs");
    return offset.isNumber() ? OptionalDouble.of(offset.asDouble()) : OptionalDouble.empty();
  }

  /** Whether a member could take over. */
  public static final class Readiness extends JsonView {

    Readiness(JsonNode json) {
      super(json);
    }

    public String state() {
      return string("state");
    }

    /** Returns false if the member runs a release that does not report readiness. */
    public boolean reported() {
      return field("reported").asBoolean(true);
    }

    public List<Subject> subjects() {
      return listOf(field("subjects"), Subject::new);
    }
  }

  /** The readiness of one part of a member, such as a farm or a file set. */
  public static final class Subject extends JsonView {

    Subject(JsonNode json) {
      super(json);
    }

    public String subject() {
      return string("subject");
    }

    public String reason() {
      return string("reason");
    }

    /** Returns whether the operator configured this limitation. */
    public boolean deliberate() {
      return field("deliberate").asBoolean();
    }

    /** Returns the cost of a failover. The default is {@code none}. */
    public String impact() {
      return string("impact", "none");
    }
  }
}
