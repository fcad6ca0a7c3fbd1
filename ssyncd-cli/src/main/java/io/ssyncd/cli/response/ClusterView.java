package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Optional;

/**
 * The JSON fields that are common to the daemon's responses to {@code ssyncdctl status} and {@code
 * top}. This class also wraps the response to {@code ssyncdctl members}, in which only {@link
 * #members} is present.
 */
public class ClusterView extends JsonView {
  private static final String WARNINGS = "warnings";

  public ClusterView(JsonNode json) {
    super(json);
  }

  /** Returns the name of the responding member. */
  public String memberName() {
    return stringField("node");
  }

  public String lifecycleState() {
    return stringField("state");
  }

  public long term() {
    return field("term").asLong();
  }

  public long appliedIndex() {
    return field("appliedIndex").asLong();
  }

  public boolean hasQuorum() {
    return field("quorum").asBoolean();
  }

  /** Returns the members, or none if the daemon is not in a cluster. */
  public List<MemberView> members() {
    return mapArrayElements(field("members"), MemberView::new);
  }

  public boolean isActiveActive() {
    return members().stream().anyMatch(MemberView::isActiveActive);
  }

  public List<WarningView> warnings() {
    return mapArrayElements(field(WARNINGS), WarningView::new);
  }

  /** Returns the warnings unparsed, for JSON output. */
  public JsonNode warningsJson() {
    return field(WARNINGS);
  }

  public Optional<String> leader() {
    return Optional.ofNullable(field("leader").textValue());
  }

  public boolean isLeader(MemberView member) {
    return member.name().equals(leader().orElse(null));
  }
}
