package io.ssyncd.node.readiness;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs each change in the readiness of the members, but not the progress of a backlog. */
public final class ReadinessChangeLogger {

  private static final Logger log = LoggerFactory.getLogger(ReadinessChangeLogger.class);

  private final Map<String, MemberReadiness> logged = new HashMap<>();

  /** Logs the changes in the members' readiness since the previous call. Not thread-safe. */
  public void logChanges(Map<String, MemberReadiness> members) {
    // A member that is missing from the map is unreachable. Log that at info level only, because
    // the loss of the leader already has its own warning.
    logged.keySet().stream()
        .filter(member -> !members.containsKey(member))
        .forEach(member -> log.info("This member has lost contact with {}.", member));
    logged.keySet().retainAll(members.keySet());
    members.forEach(this::logChanges);
  }

  private void logChanges(String member, MemberReadiness currentReadiness) {
    MemberReadiness before = logged.put(member, currentReadiness);
    currentReadiness
        .resourcesWithProblems()
        .forEach(
            (subject, its) -> {
              if (before != null && isSameProblem(before.readinessFor(subject), its)) {
                return;
              }
              // Log two kinds of problem at info level only: a backlog, and a cluster-wide problem
              // such as a missing quorum. Every election causes brief cluster-wide problems.
              // Lasting ones are logged elsewhere.
              if (its.state() == Readiness.State.CATCHING_UP
                  || subject.equals(MemberReadiness.CLUSTER)) {
                log.info("{}", describeProblem(member, subject, its));
              } else {
                log.warn("{}", describeProblem(member, subject, its));
              }
            });
    if (currentReadiness.resourcesWithProblems().isEmpty()
        && (before == null || !before.resourcesWithProblems().isEmpty())) {
      log.info("{} is ready.", member);
    }
  }

  private static boolean isSameProblem(Readiness before, Readiness now) {
    return before.isProblem() && before.impact() == now.impact();
  }

  /** Describes one problem of a member for the log and for {@code status}. */
  public static String describeProblem(String member, String resource, Readiness readiness) {
    String state = readiness.state() == Readiness.State.CATCHING_UP ? "catching up" : "not ready";
    String where = resource.equals(MemberReadiness.DAEMON) ? "" : " (" + resource + ")";
    return member + " is " + state + where + ": " + readiness.describe() + ".";
  }
}
