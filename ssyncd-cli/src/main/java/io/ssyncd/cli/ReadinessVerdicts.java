package io.ssyncd.cli;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;

/** Summarises the members' readiness in a {@code status} document for people. */
public final class ReadinessVerdicts {

  private ReadinessVerdicts() {}

  /** Returns whether the daemon reports readiness, which one of release 1.0.0 does not. */
  public static boolean isReported(JsonNode status) {
    return status.path("members").findValue("readiness") != null;
  }

  /** Returns which balancers are ready for a failover. */
  public static String summary(JsonNode status, UnaryOperator<String> shown) {
    Map<String, List<String>> byState = new LinkedHashMap<>();
    for (String state : List.of("NOT READY", "UNREACHABLE", "catching up", "ready")) {
      byState.put(state, new ArrayList<>());
    }
    for (JsonNode member : status.path("members")) {
      String state =
          switch (member.path("readiness").path("state").asText()) {
            case "ready" -> "ready";
            case "catching-up" -> "catching up";
            case "" -> "UNREACHABLE";
            default -> "NOT READY";
          };
      if (!member.path("witness").asBoolean()) {
        byState
            .computeIfAbsent(state, unused -> new ArrayList<>())
            .add(shown.apply(member.path("name").asText()));
      }
    }
    List<String> parts = new ArrayList<>();
    byState.forEach(
        (state, names) -> {
          if (!names.isEmpty()) {
            parts.add(state + ": " + Verdicts.names(names));
          }
        });
    return String.join("; ", parts);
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
                  + effect(subject.path("impact").asText())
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

  private static String effect(String impact) {
    return switch (impact) {
      case "delay" -> "be delayed";
      case "outage" -> "interrupt service";
      case "not-replicated" -> "stop replication";
      default -> "lose state";
    };
  }
}
