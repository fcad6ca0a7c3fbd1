package io.ssyncd.cli;

import io.ssyncd.cli.response.ClusterView;
import io.ssyncd.cli.response.MemberView;
import java.util.List;
import java.util.Locale;
import java.util.function.UnaryOperator;

/** Describes which active-active balancers serve clients, and how far they lag. */
public final class BalancerSummary {
  /** The members exchange their status four times a second, so a shorter lag is not measured. */
  private static final long MIN_LAG_MS = 1000;

  private BalancerSummary() {}

  /** Returns a text such as {@code 2 of 3 balancers: lb1, lb2; lag < 1 s}. */
  public static String describeServing(ClusterView status, UnaryOperator<String> formatName) {
    List<String> serving = StatusSummary.names(status, MemberView::isServing, formatName);
    List<String> unknown =
        StatusSummary.names(status, each -> !each.witness() && !each.reachable(), formatName);
    StringBuilder text =
        new StringBuilder(serving.size() + " of " + countBalancers(status) + " balancers");
    if (!serving.isEmpty()) {
      text.append(": ").append(StatusSummary.joinNames(serving));
    }
    if (!unknown.isEmpty()) {
      text.append("; unknown: ").append(StatusSummary.joinNames(unknown));
    }
    if (status.quorum()) {
      status.members().stream()
          .filter(MemberView::isServing)
          .mapToLong(each -> each.balancer().orElseThrow().lagMs())
          .max()
          .ifPresent(ms -> text.append("; lag ").append(formatLag(ms)));
    }
    return text.toString();
  }

  public static long countBalancers(ClusterView status) {
    return status.members().stream().filter(member -> !member.witness()).count();
  }

  /** HAProxy may serve while its daemon is unreachable, so that state is unknown. */
  public static String describeClients(MemberView member) {
    if (member.witness()) {
      return "-";
    }
    if (!member.isActiveActive()) {
      return member.reachable() ? "standby mode" : "unknown";
    }
    return member.isServing() ? "serving" : "WITHDRAWN";
  }

  /** Without a quorum nothing is committed, so even an idle balancer is not up to date. */
  public static String describeLag(ClusterView status, MemberView member) {
    return status.quorum() && member.balancer().isPresent()
        ? formatLag(member.balancer().get().lagMs())
        : "-";
  }

  private static String formatLag(long ms) {
    return ms < MIN_LAG_MS ? "< 1 s" : String.format(Locale.ROOT, "%.1f s", ms / 1e3);
  }
}
