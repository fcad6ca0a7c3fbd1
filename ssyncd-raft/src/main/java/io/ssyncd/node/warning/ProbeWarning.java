package io.ssyncd.node.warning;

import java.util.List;

/** The warnings about the probes of the path that clients use. */
public enum ProbeWarning implements WarningType {
  PROBE_FAILING(
      "A probe keeps failing",
      "Check the backends, the listener, and the probe's type, port and path.",
      "A balancer has failed a probe six times in a row, but ssyncd has no evidence that another"
          + " balancer would serve better. Leadership and the VIP therefore do not move.",
      "If the probe fails on all balancers, check the backends and `promotion.probes`. Otherwise"
          + " check the named balancer's proxy and firewall, and that the other members may"
          + " connect to it and to the VIP."),
  PROBE_CERTIFICATE(
      "A balancer's HTTPS certificate needs attention",
      "Install the current certificate on that balancer, and reload its proxy.",
      "An HTTPS probe received a certificate that has expired, is about to expire, is not valid"
          + " yet, or differs from the serving balancer's. Leadership and the VIP do not move.",
      "Install the same valid certificate on all balancers, and reload their proxies.");

  @SuppressWarnings("ImmutableEnumChecker") // The record holds an unmodifiable list.
  private final Definition definition;

  ProbeWarning(String title, String advice, String meaning, String remedy) {
    definition =
        new Definition(
            WarningTopic.PROBES,
            Severity.DEGRADED,
            WarningPrivacy.PUBLIC,
            title,
            advice,
            meaning,
            remedy,
            List.of());
  }

  @Override
  public Definition definition() {
    return definition;
  }
}
