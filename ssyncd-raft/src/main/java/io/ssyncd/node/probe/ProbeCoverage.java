package io.ssyncd.node.probe;

import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.peer.ClientPorts;
import io.ssyncd.node.peer.ClientPorts.Range;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Finds the parts of the clients' path that one balancer's probes do not cover. It has no I/O. */
final class ProbeCoverage {
  private static final int MAX_PORTS = 10;
  private static final int MAX_PROBES = 3;

  private ProbeCoverage() {}

  /**
   * Returns at most three clauses for operators.
   *
   * @param redirects the {@link ProbeResult#ownRedirectPort} of every probe
   * @param own the addresses at which this balancer is probed while it has no VIP
   */
  static List<String> findGaps(
      Map<Probe, Integer> redirects, List<ClientPorts> proxies, List<InetAddress> own) {
    List<String> gaps = new ArrayList<>();
    List<Range> all = proxies.stream().flatMap(proxy -> proxy.ranges().stream()).toList();
    List<String> ports =
        all.stream()
            .filter(
                range ->
                    redirects.keySet().stream().noneMatch(probe -> reaches(probe, range, all, own)))
            .sorted(Comparator.comparingInt(Range::first))
            .map(
                range ->
                    redirects.keySet().stream().map(Probe::port).anyMatch(range::contains)
                        ? range + " of " + range.hosts().get(0)
                        : range.toString())
            .distinct()
            .toList();
    if (!ports.isEmpty()) {
      gaps.add(
          "no probe covers " + (ports.size() == 1 ? "port " : "ports ") + join(ports, MAX_PORTS));
    }
    List<String> redirected =
        redirects.entrySet().stream()
            .filter(
                each ->
                    each.getValue() != 0 && !isFollowed(each.getKey(), each.getValue(), redirects))
            .map(each -> each.getKey().name())
            .sorted()
            .toList();
    if (!redirected.isEmpty()) {
      gaps.add(
          (redirected.size() == 1 ? "the probe %s receives" : "the probes %s receive")
                  .formatted(join(redirected, MAX_PROBES))
              + " only the proxy's own redirect");
    }
    proxies.stream()
        .map(ClientPorts::whyUnknown)
        .filter(why -> !why.isEmpty())
        .findFirst()
        .ifPresent(why -> gaps.add("the proxy's ports are unknown, because " + why));
    return gaps;
  }

  /** If several frontends share the port, the probe's destination selects among them. */
  private static boolean reaches(Probe probe, Range range, List<Range> all, List<InetAddress> own) {
    return range.contains(probe.port())
        && (all.stream().filter(each -> each.contains(probe.port())).count() == 1
            || Stream.concat(probe.vip().stream(), own.stream()).anyMatch(range::mayListenOn));
  }

  /**
   * A port that only redirects to HTTPS is covered if another probe makes the client's next
   * request.
   */
  private static boolean isFollowed(Probe probe, int port, Map<Probe, Integer> redirects) {
    return port != probe.port()
        && redirects.entrySet().stream()
            .filter(each -> each.getValue() == 0)
            .map(Map.Entry::getKey)
            .anyMatch(
                next ->
                    next.port() == port
                        && next.type() != Probe.Type.TCP
                        && next.vip().equals(probe.vip()));
  }

  private static String join(List<String> items, int limit) {
    return items.size() <= limit
        ? String.join(", ", items)
        : String.join(", ", items.subList(0, limit)) + " and " + (items.size() - limit) + " others";
  }
}
