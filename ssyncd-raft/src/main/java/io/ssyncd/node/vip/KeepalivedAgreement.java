package io.ssyncd.node.vip;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.VipWarning;
import io.ssyncd.node.warning.WarningField;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Compares the members' router IDs, addresses and reports on VRRP, without I/O.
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
  /**
   * @param address its Raft address as host:port
   */
  public record Member(
      String name,
      String address,
      KeepalivedReport report,
      boolean reachable,
      boolean holdsVip,
      boolean leads) {
    Map<String, Boolean> instances() {
      VrrpReport vrrp = report.vrrp();
      return vrrp == null ? Map.of() : vrrp.instances();
    }
  }

  /** Returns a reachable member, other than the named one, whose keepalived is running. */
  public Optional<String> findPeerWithKeepalived(String name) {
    List<String> peers =
        Lists.map(
            members,
            each ->
                each.reachable() && each.report().running() && !each.name().equals(name)
                    ? each.name()
                    : null);
    return peers.isEmpty() ? Optional.empty() : Optional.of(Collections.min(peers));
  }

  VrrpCheck.Cluster clusterSeenBy(String name) {
    return clusterSeenBy(name, Member::holdsVip);
  }

  VrrpCheck.Cluster clusterSeenBy(String name, Predicate<Member> holds) {
    List<String> holders = new ArrayList<>();
    Set<String> addresses = new HashSet<>();
    boolean holdsVip = false;
    // A member that is still joining knows neither a leader nor all balancers.
    boolean noPeerHoldsVip = members.stream().anyMatch(Member::leads);
    for (Member member : members) {
      VrrpReport vrrp = member.report().vrrp();
      addresses.add(member.address().replaceFirst(":\\d+$", ""));
      addresses.addAll(vrrp == null ? List.of() : vrrp.sources());
      if (member.name().equals(name)) {
        holdsVip = holds.test(member);
      } else {
        noPeerHoldsVip &= member.reachable() && vrrp != null && !holds.test(member);
        if (member.reachable()
            && holds.test(member)
            && (member.report().running() || !member.instances().isEmpty())) {
          holders.add(member.name());
        }
      }
    }
    return new VrrpCheck.Cluster(holders, holdsVip, noPeerHoldsVip, addresses);
  }

  /**
   * Whether the other balancers receive one VIP holder's advertisements.
   *
   * @param failures a clause for each balancer that does not
   * @param pending the balancers that have no result yet
   * @param unchecked the balancers that cannot tell; empty if no member checks VRRP at all
   */
  public record Delivery(List<String> failures, List<String> pending, List<String> unchecked) {}

  public Delivery deliveryFrom(String holder) {
    Delivery delivery = new Delivery(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    boolean isChecked = members.stream().anyMatch(each -> each.report().vrrp() != null);
    boolean advertises =
        members.stream().anyMatch(each -> each.name().equals(holder) && each.report().running());
    for (Member member : members) {
      VrrpReport vrrp = member.report().vrrp();
      if (!isChecked || member.name().equals(holder)) {
        continue;
      }
      if (!advertises || !member.reachable() || vrrp == null || !vrrp.uncheckedReason().isEmpty()) {
        delivery.unchecked.add(member.name());
      } else if (!vrrp.missing().isEmpty()) {
        delivery.failures.add(member.name() + " does not receive " + vrrp.missing());
      } else if (!vrrp.receivedFrom().equals(holder)) {
        delivery.pending.add(member.name());
      }
    }
    return delivery;
  }

  public Readiness readinessOf(String name) {
    for (Member member : members) {
      Optional<String> difference =
          member.name().equals(name) ? describeDifference(member) : Optional.empty();
      if (difference.isPresent() && !isServing(member)) {
        return Readiness.notReady("keepalived has " + difference.get());
      }
    }
    return Readiness.READY;
  }

  private boolean isServing(Member member) {
    List<Member> holders =
        members.stream().filter(each -> each.reachable() && each.holdsVip()).toList();
    return (member.leads() && member.holdsVip()) || holders.equals(List.of(member));
  }

  public List<Warning> warnings() {
    List<Warning> warnings = new ArrayList<>();
    for (Member member : Lists.filter(members, Member::reachable)) {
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
      VrrpReport vrrp = member.report().vrrp();
      if (vrrp != null) {
        addVrrpWarnings(member.name(), vrrp, warnings);
      }
    }
    findPriorityGap().ifPresent(warnings::add);
    return warnings;
  }

  /** The track values decide only while no gap between priorities reaches their smallest step. */
  private Optional<Warning> findPriorityGap() {
    List<Member> ranked =
        members.stream()
            .filter(each -> each.reachable() && each.report().priority() != 0)
            .sorted(Comparator.comparingInt(each -> each.report().priority()))
            .toList();
    if (ranked.isEmpty()) {
      return Optional.empty();
    }
    Member low = ranked.get(0);
    Member high = ranked.get(ranked.size() - 1);
    int step = TrackFile.HOLDER_WITHOUT_DAEMON;
    if (high.report().priority() - low.report().priority() < step) {
      return Optional.empty();
    }
    String text =
        "keepalived has priority %d on %s and priority %d on %s, so the VIP can go to another"
            + " balancer than ssyncd has chosen. Use priorities from 100 to 154 that are less than"
            + " %d apart.";
    return Optional.of(
        VipWarning.KEEPALIVED_PRIORITIES.createWarning(
            text.formatted(
                high.report().priority(), high.name(), low.report().priority(), low.name(), step)));
  }

  private static void addVrrpWarnings(String name, VrrpReport vrrp, List<Warning> warnings) {
    var field = WarningField.MEMBER.withValue(name);
    if (!vrrp.missing().isEmpty()) {
      warnings.add(
          VipWarning.VRRP_NOT_RECEIVED.createWarning(
              name
                  + " does not receive "
                  + vrrp.missing()
                  + ". Two hosts can therefore hold the VIP at once.",
              field));
    }
    if (!vrrp.uncheckedReason().isEmpty()) {
      warnings.add(
          VipWarning.KEEPALIVED_UNCHECKED.createWarning(
              "Whether " + name + " receives VRRP is unchecked: " + vrrp.uncheckedReason() + ".",
              field));
    }
    String text =
        vrrp.foreignRouter()
            + ", but is not a member. Either router can lose its VIP to the other.";
    if (!vrrp.foreignRouter().isEmpty()
        && warnings.stream().noneMatch(each -> each.text().equals(text))) {
      warnings.add(VipWarning.VRRP_FOREIGN_ROUTER.createWarning(text, field));
    }
  }

  private Optional<String> describeDifference(Member member) {
    String own = member.report().summary();
    if (own == null || countAgreeing(member) == members.size()) {
      return Optional.empty();
    }
    return members.stream()
        .filter(each -> each.report().summary() != null)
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
    String own = member.report().summary();
    return Lists.sum(members, each -> Objects.equals(each.report().summary(), own) ? 1 : 0);
  }
}
