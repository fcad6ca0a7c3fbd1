package io.ssyncd.node.warning;

import java.util.List;

/** The warnings about the probes of the path that clients use. */
public enum ProbeWarning implements WarningType {
  PROBE_FAILING(
      Severity.DEGRADED,
      "A probe keeps failing",
      "Check the backends, and the probe's type, port, path and proxy-protocol.",
      "A balancer has failed a probe six times in a row, but ssyncd has no evidence that another"
          + " balancer would serve better. Leadership and the VIP therefore do not move.",
      "If the probe fails on all balancers, check the backends and `promotion.probes`. Otherwise"
          + " check the named balancer's proxy and firewall, and that the other members may"
          + " connect to it and to the VIP."),
  PROBE_INCOMPLETE(
      Severity.NOTICE,
      "The probes miss part of the path to clients",
      "Probe each port. A redirect's target needs type = http or https.",
      "A proxy listens for clients on a port without a probe, its ports are unknown, or a probe"
          + " receives only the proxy's own redirect. A failover could break that path unnoticed.",
      "Add a probe for each port, with a path that reaches a backend. See"
          + " [Coverage](../operations/probes.md#coverage)."),
  PROBE_CERTIFICATE(
      Severity.DEGRADED,
      "A balancer's HTTPS certificate needs attention",
      "Install the current certificate on that balancer, and reload its proxy.",
      "An HTTPS probe received a certificate that has expired, is about to expire, is not valid"
          + " yet, or is older than another balancer's. If the dates show no order, the warning"
          + " names the balancers that differ from the serving one. Leadership and the VIP do not"
          + " move.",
      "Install the current certificate in the named balancer's files, and reload its proxy. A"
          + " reload discards a certificate that only `set ssl cert` has installed.");

  @SuppressWarnings("ImmutableEnumChecker") // The record holds an unmodifiable list.
  private final Definition definition;

  ProbeWarning(Severity severity, String title, String advice, String meaning, String remedy) {
    definition =
        new Definition(
            WarningTopic.PROBES,
            severity,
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
