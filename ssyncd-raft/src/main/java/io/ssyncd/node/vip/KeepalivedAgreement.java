package io.ssyncd.node.vip;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.VipWarning;
import io.ssyncd.node.warning.WarningField;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Compares the members' router IDs and addresses, without I/O.
 *
 * <p>The configuration of the most members is taken as right. In a tie, that of the VIP holder is,
 * and then that of the leader. A VIP holder stays ready even if it is outvoted, provided that it
 * leads or is the only holder. A disagreement can thus prevent a handover, but never takes the VIP
 * from the serving balancer.
 *
 * <p>Interface names and link-local addresses may differ between members.
 *
 * @param members includes unreachable members with their last reports, so that the leader's crash
 *     does not turn a majority into a tie
 */
public record KeepalivedAgreement(List<Member> members) {
  public record Member(
      String name, KeepalivedReport report, boolean reachable, boolean holdsVip, boolean leads) {}

  /** Returns a reachable member, other than the named one, whose keepalived is running. */
  public Optional<String> findPeerWithKeepalived(String name) {
    return members.stream()
        .filter(member -> member.reachable() && member.report().running())
        .map(Member::name)
        .filter(other -> !other.equals(name))
        .min(Comparator.naturalOrder());
  }

  public Readiness readinessOf(String name) {
    return members.stream()
        .filter(member -> member.name().equals(name) && !isServing(member))
        .flatMap(member -> describeDifference(member).stream())
        .map(difference -> Readiness.notReady("keepalived has " + difference))
        .findFirst()
        .orElse(Readiness.READY);
  }

  private boolean isServing(Member member) {
    List<Member> holders =
        members.stream().filter(each -> each.reachable() && each.holdsVip()).toList();
    return (member.leads() && member.holdsVip()) || holders.equals(List.of(member));
  }

  public List<Warning> warnings() {
    List<Warning> warnings = new ArrayList<>();
    for (Member member : members.stream().filter(Member::reachable).toList()) {
      String keepalived = "keepalived on " + member.name();
      var field = WarningField.MEMBER.withValue(member.name());
      describeDifference(member)
          .map(difference -> keepalived + " has " + difference + ".")
          .ifPresent(
              text -> warnings.add(VipWarning.KEEPALIVED_DIFFERS.createWarning(text, field)));
      String why = member.report().uncheckedReason();
      if (why != null) {
        warnings.add(
            VipWarning.KEEPALIVED_UNCHECKED.createWarning(
                "The configuration of " + keepalived + " is unchecked: " + why + ".", field));
      }
    }
    return warnings;
  }

  private Optional<String> describeDifference(Member member) {
    String own = member.report().summary();
    return members.stream()
        .filter(each -> own != null && each.report().summary() != null)
        .max(
            Comparator.comparingLong(this::countAgreeing)
                .thenComparing(each -> each.reachable() && each.holdsVip())
                .thenComparing(Member::leads)
                .thenComparing(Member::name, Comparator.reverseOrder()))
        .filter(reference -> !Objects.equals(own, reference.report().summary()))
        .map(
            reference ->
                own + ", but " + reference.name() + " has " + reference.report().summary());
  }

  private long countAgreeing(Member member) {
    return members.stream()
        .filter(each -> Objects.equals(each.report().summary(), member.report().summary()))
        .count();
  }
}
