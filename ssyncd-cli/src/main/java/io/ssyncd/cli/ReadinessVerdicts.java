package io.ssyncd.cli;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.node.MemberReadiness;
import java.util.ArrayList;
import java.util.List;

/** Summarises the members' readiness in a {@code status} document for people. */
public final class ReadinessVerdicts {

  private ReadinessVerdicts() {}

  /** Returns whether the daemon reports readiness, which one of release 1.0.0 does not. */
  public static boolean isReported(JsonNode status) {
    return status.path("members").findValue("readiness") != null;
  }

  /** Returns a member's readiness as a table cell. */
  public static String word(JsonNode member) {
    if (!member.path("reachable").asBoolean()) {
      return "UNREACHABLE";
    }
    if (member.path("witness").asBoolean()) {
      return "votes only";
    }
    if (isInMaintenance(member)) {
      return "maintenance";
    }
    return switch (member.path("readiness").path("state").asText()) {
      case "ready" -> "ready";
      case "catching-up" -> "catching up";
      case "" -> "unknown";
      default -> "NOT READY";
    };
  }

  /** Returns whether the member reports that it is in maintenance mode. */
  public static boolean isInMaintenance(JsonNode member) {
    return member
        .path("readiness")
        .findValuesAsText("subject")
        .contains(MemberReadiness.MAINTENANCE);
  }

  /** Returns the costliest subject that the operator did not configure, or a missing node. */
  public static JsonNode worstProblem(JsonNode member) {
    JsonNode worst = MissingNode.getInstance();
    for (JsonNode subject : member.path("readiness").path("subjects")) {
      if (!subject.path("deliberate").asBoolean() && cost(subject) > cost(worst)) {
        worst = subject;
      }
    }
    return worst;
  }

  /** An impact that only a later release knows ranks as lost state. */
  private static int cost(JsonNode subject) {
    return switch (subject.path("impact").asText("none")) {
      case "none" -> 0;
      case "delay" -> 1;
      case "not-replicated" -> 3;
      case "outage" -> 4;
      default -> 2;
    };
  }

  /** Returns one line for each cost of a failover that raises no warning. */
  public static List<String> plannedCosts(JsonNode status) {
    List<String> lines = new ArrayList<>();
    for (JsonNode member : status.path("members")) {
      JsonNode readiness = member.path("readiness");
      boolean older = !readiness.path("reported").asBoolean(true);
      for (JsonNode subject : readiness.path("subjects")) {
        if (older || subject.path("deliberate").asBoolean()) {
          lines.add(
              "A failover to "
                  + member.path("name").asText()
                  + " would "
                  + effect(subject)
                  + " ("
                  + subject.path("subject").asText()
                  + "): "
                  + subject.path("reason").asText()
                  + ".");
        }
      }
    }
    return lines;
  }

  /** Returns the cost of a subject as a verb phrase that follows "A failover would". */
  public static String effect(JsonNode subject) {
    String name = subject.path("subject").asText();
    boolean stored = name.startsWith("files") || name.startsWith("dataset");
    return switch (subject.path("impact").asText()) {
      case "delay" -> "be delayed";
      case "outage" -> "make client requests fail";
      case "not-replicated" -> "stop replication, although clients would still be served";
      default -> stored ? "serve outdated files" : "move some clients to another backend";
    };
  }
}
