package io.ssyncd.node.probe;

import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The results of one probe that were taken at the same moment, and what they say about this member.
 * A target passes if any other member got through to it, so that one prober's fault or one lost
 * packet does not count.
 *
 * @param self this member's name
 * @param serving whether clients use this member now
 * @param listener where this member listens on the probe's port
 * @param peers the other members that took part
 */
record ProbeRound(
    String self, boolean serving, Listener listener, List<Peer> peers, List<Attempt> attempts) {

  /** The addresses on which a host has a listening socket for a probe's port. */
  enum Listener {
    UNKNOWN,
    /** Either the proxy is down, or the kernel forwards the connections. */
    NONE,
    NOT_ON_VIP,
    VIP_ONLY,
    VIP_AND_OWN_ADDRESS;

    boolean coversVip() {
      return this == VIP_ONLY || this == VIP_AND_OWN_ADDRESS;
    }
  }

  /**
   * @param listensOnVip whether the member reports a listening socket that covers the VIP
   * @param failedOnVip whether the member is marked because it failed when it last held the VIP
   */
  record Peer(
      String name, boolean witness, boolean serving, boolean listensOnVip, boolean failedOnVip) {}

  /**
   * @param target a member's name, or {@link ProbeRunner#VIP}
   */
  record Attempt(String prober, String target, ProbeResult result) {}

  enum Kind {
    PASSED,
    /** This member failed, and another balancer passed. */
    FAILED_ALONE,
    /** Like {@link #FAILED_ALONE}, but a probe of this member's own address would not show it. */
    FAILED_ALONE_ON_VIP,
    /** This member failed, and no other balancer is known to be better. */
    FAILED,
    /** This standby fails for a reason that says nothing about a failover. */
    CANNOT_BE_PROBED,
    NOT_RUN
  }

  /**
   * @param cause a clause for operators; empty if the probe passed
   */
  record Finding(Kind kind, String cause) {}

  /** Returns whether the VIP was probed, so that its result decides about the serving member. */
  private boolean probedVip() {
    return attempts.stream().anyMatch(attempt -> attempt.target().equals(ProbeRunner.VIP));
  }

  /** Returns the target that stands for this member. */
  String target() {
    return serving && probedVip() ? ProbeRunner.VIP : self;
  }

  Finding finding() {
    Finding own = serving ? null : judgeListenerOfStandby();
    if (own != null) {
      return own;
    }
    String target = target();
    if (passes(target)) {
      return new Finding(Kind.PASSED, "");
    }
    Attempt failure = failures(target).findFirst().orElse(null);
    if (failure == null) {
      return new Finding(
          Kind.NOT_RUN,
          remoteAttempts(target)
              .filter(attempt -> !attempt.result().failed())
              .map(attempt -> attempt.result().cause())
              .findFirst()
              .orElse("no other balancer can run this probe"));
    }
    if (!serving && holderAnswersOnlyOnVip()) {
      return new Finding(Kind.CANNOT_BE_PROBED, "the service answers only on the VIP");
    }
    String cause =
        "from "
            + failure.prober()
            + ", "
            + failure.result().cause()
            + (listener == Listener.NOT_ON_VIP ? "; nothing listens on the VIP's port" : "");
    boolean onVipOnly =
        target.equals(ProbeRunner.VIP)
            && listener != Listener.NOT_ON_VIP
            && (listener == Listener.VIP_ONLY || !fails(self));
    // A standby that failed on the VIP too still passes on its own address. If it counted as
    // better, the two members would hand over to each other for ever.
    boolean anotherIsBetter =
        anyPeer(peer -> passes(peer.name()) && !(onVipOnly && peer.failedOnVip()))
            && failures(target).anyMatch(attempt -> isCredible(attempt.prober()));
    return new Finding(
        !anotherIsBetter ? Kind.FAILED : onVipOnly ? Kind.FAILED_ALONE_ON_VIP : Kind.FAILED_ALONE,
        cause);
  }

  /** A farm in the kernel has no socket, so one is required only if the VIP holder has one. */
  private @Nullable Finding judgeListenerOfStandby() {
    boolean required =
        passes(ProbeRunner.VIP) && anyPeer(peer -> peer.serving() && peer.listensOnVip());
    if (required
        && (listener == Listener.NOT_ON_VIP || (listener == Listener.NONE && fails(self)))) {
      return new Finding(Kind.FAILED_ALONE, "nothing listens on the VIP's port on " + self);
    }
    if (listener == Listener.NOT_ON_VIP && passes(self)) {
      // This keeps an earlier verdict, which matters when the VIP holder has just crashed.
      return new Finding(
          Kind.NOT_RUN, "the member's own address answers, but nothing listens on the VIP's port");
    }
    return listener == Listener.VIP_ONLY && !passes(self)
        ? new Finding(Kind.CANNOT_BE_PROBED, "its proxy listens only on the VIP")
        : null;
  }

  private boolean fails(String target) {
    return !passes(target) && failures(target).findAny().isPresent();
  }

  private boolean holderAnswersOnlyOnVip() {
    return passes(ProbeRunner.VIP) && anyPeer(peer -> peer.serving() && fails(peer.name()));
  }

  /**
   * A prober that gets through nowhere may be banned or firewalled itself. With two balancers, its
   * only other target is its own proxy. A farm in the kernel ignores such local connections.
   */
  private boolean isCredible(String prober) {
    return passedAnywhere(prober)
        || anyPeer(peer -> peer.name().equals(prober) && !peer.listensOnVip());
  }

  private boolean passedAnywhere(String prober) {
    return attempts.stream()
        .anyMatch(attempt -> attempt.prober().equals(prober) && attempt.result().passed());
  }

  boolean passes(String target) {
    return remoteAttempts(target).anyMatch(attempt -> attempt.result().passed());
  }

  /** Returns the certificate that another member saw on this one. */
  Optional<ProbeResult.Certificate> certificate() {
    return remoteAttempts(target())
        .flatMap(attempt -> Stream.ofNullable(attempt.result().certificate()))
        .findFirst();
  }

  /** Returns the port to which this member's proxy itself redirected the probe, or 0. */
  int ownRedirectPort() {
    return remoteAttempts(target())
        .mapToInt(each -> each.result().ownRedirectPort())
        .max()
        .orElse(0);
  }

  /** Leaves out a witness that got through nowhere, because it may be on another network. */
  private Stream<Attempt> failures(String target) {
    return remoteAttempts(target)
        .filter(attempt -> attempt.result().failed())
        .filter(
            attempt ->
                passedAnywhere(attempt.prober())
                    || !anyPeer(peer -> peer.witness() && peer.name().equals(attempt.prober())));
  }

  /** A member's request to itself bypasses the firewall, so it does not prove that it passes. */
  private Stream<Attempt> remoteAttempts(String target) {
    return attempts.stream()
        .filter(attempt -> attempt.target().equals(target) && !attempt.prober().equals(target));
  }

  private boolean anyPeer(Predicate<Peer> condition) {
    return peers.stream().anyMatch(condition);
  }
}
