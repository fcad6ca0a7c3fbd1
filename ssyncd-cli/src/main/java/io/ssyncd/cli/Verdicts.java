package io.ssyncd.cli;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * The answers that {@code status} begins with, out of its document: a word or two, and why. Who
 * asks says how names are shown.
 */
public final class Verdicts {
  /** As many names are told; more are counted. */
  private static final int MAX_NAMES = 3;

  /** Of a node that knows no members, not itself either. */
  private static final String OUTSIDE = "unknown: this node takes no part in its cluster";

  private Verdicts() {}

  /** Who leads. */
  public static String leader(JsonNode status, UnaryOperator<String> shown) {
    JsonNode leader = status.path("leader");
    if (status.path("members").isEmpty()) {
      return OUTSIDE;
    }
    if (!leader.isTextual()) {
      return "NONE; term " + status.path("term").asLong();
    }
    String state =
        members(status)
            .filter(member -> member.path("name").equals(leader))
            .map(member -> member.path("state").asText(""))
            .filter(word -> !word.isEmpty())
            .findFirst()
            .map(word -> ", " + word)
            .orElse("");
    return shown.apply(leader.asText())
        + state
        + "; term "
        + status.path("term").asLong()
        + ", epoch "
        + status.path("epoch").asLong();
  }

  /** Whether all members hold the same. */
  public static String sync(JsonNode status, UnaryOperator<String> shown) {
    long all = members(status).count();
    if (all == 0) {
      return OUTSIDE;
    }
    if (status.path("inSync").asBoolean()) {
      return "yes: "
          + all
          + " of "
          + all
          + " members hold the same at index "
          + status.path("appliedIndex").asLong();
    }
    List<String> away = new ArrayList<>();
    List<String> behind = new ArrayList<>();
    members(status)
        .forEach(
            member -> {
              if (!member.path("reachable").asBoolean()) {
                away.add(shown.apply(member.path("name").asText()));
              } else if (member.path("lagEntries").asLong(1) > 0) {
                behind.add(shown.apply(member.path("name").asText()));
              }
            });
    if (warnings(status, WarningCatalogue.DIGEST_DIFFERS).findAny().isPresent()) {
      return "NOT IN SYNC: members hold different tables";
    }
    if (!away.isEmpty()) {
      return "NOT IN SYNC: no answer of " + names(away);
    }
    if (!status.path("quorum").asBoolean()) {
      return "NOT IN SYNC: nothing is committed";
    }
    return behind.isEmpty() ? "NOT IN SYNC" : "not quite: " + names(behind) + " on the way";
  }

  /** How many more members may fail. */
  public static String quorum(JsonNode status) {
    if (status.path("members").isEmpty()) {
      return OUTSIDE;
    }
    long voters = members(status).filter(m -> m.path("voter").asBoolean(true)).count();
    long answer =
        members(status)
            .filter(m -> m.path("voter").asBoolean(true) && m.path("reachable").asBoolean())
            .count();
    long needed = voters / 2 + 1;
    String count = answer + " of " + voters + " voters answer, " + needed + " needed";
    if (!status.path("quorum").asBoolean()) {
      return "LOST: " + count + ": nothing is committed";
    }
    long aside = outOfService(status);
    long serving =
        members(status)
            .filter(m -> m.path("reachable").asBoolean() && !m.path("witness").asBoolean())
            .count();
    long spare = Math.min(answer - needed, serving - aside - 1);
    return (spare > 0
            ? "safe: " + count + "; " + spare + " more may fail"
            : "AT RISK: " + count + "; none may fail")
        + (aside > 0 ? "; " + aside + " out of service" : "");
  }

  /**
   * Counts the reachable members that an operator has taken out of service. A 1.0.0 daemon does not
   * name the member in a field, so each of its warnings counts.
   */
  private static long outOfService(JsonNode status) {
    return warnings(status, WarningCatalogue.OUT_OF_SERVICE)
        .map(WarningField.MEMBER::of)
        .filter(name -> name == null || isReachable(status, name))
        .count();
  }

  private static boolean isReachable(JsonNode status, String name) {
    return members(status)
        .anyMatch(m -> m.path("name").asText().equals(name) && m.path("reachable").asBoolean());
  }

  /** Whether all members hold the same files, where there are sets of them. */
  public static String files(JsonNode status, UnaryOperator<String> shown) {
    List<String> apart = new ArrayList<>();
    for (JsonNode set : status.path("files")) {
      if (!set.path("equal").asBoolean()) {
        List<String> members = new ArrayList<>();
        set.path("apart").forEach(member -> members.add(shown.apply(member.asText())));
        apart.add(
            shown.apply(set.path("name").asText())
                + (set.path("number").isNull() ? " has no version yet" : " on " + names(members)));
      }
    }
    int all = status.path("files").size();
    return apart.isEmpty()
        ? "equal on all members: " + (all == 1 ? "1 set" : all + " sets")
        : "NOT EQUAL: " + names(apart) + "; see ssyncdctl files status";
  }

  /** For whom an upgrade of the cluster waits. */
  public static String upgrade(JsonNode status, UnaryOperator<String> shown) {
    List<String> awaited = new ArrayList<>();
    status.path("awaited").forEach(member -> awaited.add(shown.apply(member.asText())));
    return "waits for " + names(awaited) + "; leave pound.cfg as it is until all run this release";
  }

  /** How much there is to do. */
  public static String trouble(JsonNode status) {
    int count = status.path("warnings").size();
    return count == 0 ? "none" : count == 1 ? "1 warning, below" : count + " warnings, below";
  }

  private static Stream<Warning> warnings(JsonNode status, WarningCatalogue entry) {
    return StreamSupport.stream(status.path("warnings").spliterator(), false)
        .map(WarningsJson::read)
        .filter(entry::matches);
  }

  private static Stream<JsonNode> members(JsonNode status) {
    return StreamSupport.stream(status.path("members").spliterator(), false);
  }

  static String names(List<String> all) {
    if (all.size() <= MAX_NAMES) {
      return String.join(", ", all);
    }
    return String.join(", ", all.subList(0, MAX_NAMES)) + " and " + (all.size() - MAX_NAMES);
  }
}
