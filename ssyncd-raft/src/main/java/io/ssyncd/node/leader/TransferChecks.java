package io.ssyncd.node.leader;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.TransferCheck;
import io.ssyncd.node.TransferCheck.Verdict;
import io.ssyncd.node.members.Members;
import io.ssyncd.node.members.Members.Known;
import io.ssyncd.node.members.Successors;
import io.ssyncd.node.readiness.Ranking;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a planned handover should start. Thread-safe.
 *
 * @param own this member's readiness, which is newer than its notice
 * @param hasClients whether clients are known to use this host now
 * @param vipFollowsLeader whether the handover would move clients to the target
 */
public record TransferChecks(
    String self,
    ReplicatedLog raft,
    Members members,
    Successors successors,
    Supplier<MemberReadiness> own,
    BooleanSupplier hasClients,
    boolean vipFollowsLeader) {

  /** See {@link io.ssyncd.node.SyncNode#checkTransfer}. */
  public TransferCheck check(@Nullable String member) {
    String name = member == null ? successors.best().orElse(null) : member;
    Optional<Known> target =
        members
            .find(name)
            .filter(known -> !known.member().witness() && !readiness(known).isOutOfService());
    Optional<Known> leader =
        members.find(raft.status().leader()).filter(known -> known.member().reachable());
    // The transfer itself explains an impossible target. Without a leader nothing can get worse.
    if (target.isEmpty() || leader.isEmpty() || leader.get().name().equals(name)) {
      return new TransferCheck(name, Verdict.PROCEED, "");
    }
    MemberReadiness its = readiness(target.get());
    MemberReadiness leaders = readiness(leader.get());
    boolean clientsAreThere =
        target.get().holdsVip() || (self.equals(name) && hasClients.getAsBoolean());
    // If clients do not follow the leader, leadership has to go where they are.
    if (Ranking.isWorseTarget(its, leaders) && (vipFollowsLeader || !clientsAreThere)) {
      return new TransferCheck(
          name,
          Verdict.REFUSE,
          name
              + " is less ready than the leader "
              + leader.get().name()
              + " ("
              + its.describe()
              + ")");
    }
    // Waiting helps neither clients that are already on the target nor those of a broken leader.
    boolean urgent = clientsAreThere || Ranking.servesMore(its, leaders);
    boolean catchingUp =
        its.problems().values().stream()
            .anyMatch(problem -> problem.state() == Readiness.State.CATCHING_UP);
    return catchingUp && !urgent
        ? new TransferCheck(name, Verdict.WAIT, name + " is catching up (" + its.describe() + ")")
        : new TransferCheck(name, Verdict.PROCEED, "");
  }

  /**
   * If the handover moves clients, an absent proxy is an outage even where it is deliberate.
   * Otherwise a 1.0.0 member's absent proxy may be one that starts on promotion.
   */
  private MemberReadiness readiness(Known known) {
    MemberReadiness readiness =
        members
            .readiness(own.get())
            .getOrDefault(known.name(), known.readiness())
            .without(MemberReadiness.CLUSTER);
    Map<String, Readiness> subjects = new TreeMap<>(readiness.subjects());
    subjects.replaceAll(
        (subject, its) -> {
          if (its.impact() != Readiness.Impact.OUTAGE) {
            return its;
          }
          if (vipFollowsLeader) {
            return Readiness.unavailable(its.reason());
          }
          return readiness.reported() ? its : its.asDeliberate();
        });
    return MemberReadiness.of(subjects);
  }
}
