package io.ssyncd.cli.response;

import io.ssyncd.cli.response.ResponseJson.Inline;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.BalancerStatus;
import io.ssyncd.node.NodeStatus.MemberDetails;
import io.ssyncd.node.NodeStatus.MemberStatus;
import io.ssyncd.node.Readiness;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A member of the cluster, as the responding daemon sees it.
 *
 * @param voter false while the member is joining
 * @param clockOffsetMs how far the member's clock is ahead of the responding host's
 * @param lastServed when the member last served clients successfully
 * @param balancer present if the member is reachable and its HAProxy is active-active
 * @param readiness empty if the member is unreachable
 */
public record MemberView(
    String name,
    String address,
    boolean witness,
    boolean voter,
    Optional<String> role,
    boolean reachable,
    Optional<Long> appliedIndex,
    Optional<Long> lagEntries,
    Optional<Long> lagMs,
    Optional<Double> clockOffsetMs,
    Optional<Double> clockErrorMs,
    Optional<String> state,
    Optional<String> lastServed,
    Optional<Balancer> balancer,
    Optional<ReadinessView> readiness,
    Optional<String> release,
    Optional<Long> protocolLevel,
    @Inline Optional<Details> details) {

  public static List<MemberView> listOf(NodeStatus status) {
    return status.members().stream().map(member -> of(member, Optional.empty())).toList();
  }

  public static List<MemberView> listOf(NodeStatus status, List<MemberDetails> details) {
    return status.members().stream()
        .map(member -> of(member, Optional.of(Details.find(member.name(), details))))
        .toList();
  }

  private static MemberView of(MemberStatus member, Optional<Details> details) {
    return new MemberView(
        member.name(),
        member.address(),
        member.witness(),
        member.voter(),
        Optional.ofNullable(member.role()),
        member.reachable(),
        Optional.ofNullable(member.appliedIndex()),
        Optional.ofNullable(member.lagEntries()),
        Optional.ofNullable(member.lagMs()),
        Optional.ofNullable(member.clockOffsetMs()),
        Optional.ofNullable(member.clockErrorMs()),
        Optional.ofNullable(member.state()).map(Enum::name),
        Optional.ofNullable(member.lastServed()).map(Instant::toString),
        Optional.ofNullable(member.balancer()).map(Balancer::of),
        Optional.ofNullable(member.readiness()).map(ReadinessView::of),
        Optional.ofNullable(member.release()),
        Optional.ofNullable(member.protocolLevel()).map(Integer::longValue),
        details);
  }

  public boolean holdsVip() {
    return details.isPresent() && details.get().holdsVip();
  }

  public boolean isActiveActive() {
    return balancer.isPresent();
  }

  /** Returns whether the member is an active-active balancer that should receive clients. */
  public boolean isServing() {
    return balancer.isPresent() && balancer.get().serving();
  }

  public List<ComponentReadiness> readinessPerComponent() {
    return readiness.isPresent() ? readiness.get().subjects() : List.of();
  }

  /**
   * An active-active balancer.
   *
   * @param why why the balancer is withdrawn
   */
  public record Balancer(boolean serving, Optional<String> why, long lagMs) {

    static Balancer of(BalancerStatus balancer) {
      return new Balancer(
          balancer.withdrawalReason() == null,
          Optional.ofNullable(balancer.withdrawalReason()),
          balancer.lagMs());
    }
  }

  /**
   * Whether a member could take over after a failover without delay or data loss.
   *
   * @param reported always true; scripts may still read this field
   */
  public record ReadinessView(String state, boolean reported, List<ComponentReadiness> subjects) {

    static ReadinessView of(MemberReadiness readiness) {
      return new ReadinessView(
          readiness.worstProblemState().jsonName(),
          true,
          readiness.subjects().entrySet().stream()
              .map(each -> ComponentReadiness.of(each.getKey(), each.getValue()))
              .toList());
    }
  }

  /**
   * The failover readiness of one component of a member, such as a farm or a file set.
   *
   * @param impact how the problem would affect a failover, such as {@code delay} or {@code outage}
   * @param deliberate whether the problem results from a setting that the operator chose
   */
  public record ComponentReadiness(
      String subject,
      String state,
      String impact,
      String reason,
      long backlog,
      long estimatedMs,
      boolean deliberate) {

    public ComponentReadiness {
      impact = impact.isEmpty() ? "none" : impact;
    }

    static ComponentReadiness of(String subject, Readiness readiness) {
      return new ComponentReadiness(
          subject,
          readiness.state().jsonName(),
          readiness.impact().jsonName(),
          readiness.describe(),
          readiness.backlog(),
          readiness.estimate().toMillis(),
          readiness.deliberate());
    }
  }

  /**
   * Only the text output and the status page use these fields. They are not part of the stable JSON
   * format.
   */
  public record Details(boolean holdsVip, Optional<Long> lastContactMs, Optional<Long> uptimeMs) {

    /** Returns empty details if the member was removed after the status was read. */
    public static Details find(String member, List<MemberDetails> all) {
      return all.stream()
          .filter(each -> each.name().equals(member))
          .findFirst()
          .map(Details::of)
          .orElseGet(() -> ResponseJson.empty(Details.class));
    }

    private static Details of(MemberDetails details) {
      return new Details(
          details.holdsVip(),
          Optional.ofNullable(details.sinceLastContact()).map(Duration::toMillis),
          Optional.ofNullable(details.uptime()).map(Duration::toMillis));
    }
  }
}
