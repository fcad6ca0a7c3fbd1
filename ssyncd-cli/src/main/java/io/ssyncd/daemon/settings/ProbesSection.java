package io.ssyncd.daemon.settings;

import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.NodeConfig.Probes;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads {@code promotion.probes} and {@code promotion.probe-addresses}. */
final class ProbesSection {
  private ProbesSection() {}

  static Probes read(ConfigSection promotion, List<InetAddress> vips) {
    ConfigSection section = promotion.section("probes");
    List<Probe> probes = new ArrayList<>();
    for (String name : section.names()) {
      try {
        probes.add(readProbe(name, section.section(name), vips));
      } catch (IllegalArgumentException e) {
        section.wrong(name, "is invalid: " + e.getMessage());
      }
    }
    ConfigSection members = promotion.section("probe-addresses");
    Map<String, List<InetAddress>> addresses = new HashMap<>();
    for (String member : members.names()) {
      addresses.put(
          member,
          PromotionSection.parseAddresses(members, member, members.readStringOrStringList(member)));
    }
    try {
      return new Probes(probes, addresses);
    } catch (IllegalArgumentException e) {
      promotion.wrong("probes", "is invalid: " + e.getMessage());
      return Probes.NONE;
    }
  }

  private static Probe readProbe(String name, ConfigSection probe, List<InetAddress> vips) {
    Probe.Type type = probe.word("type", Probe.Type.HTTP, Probe.Type.class);
    int port = probe.integer("port", type.defaultPort(), 1, 65535);
    if (type == Probe.Type.TCP) {
      if (!probe.has("port")) {
        probe.wrong("port", "is missing");
      }
      for (String key : List.of("host", "path", "status")) {
        if (probe.has(key)) {
          probe.wrong(key, "requires the type http or https");
        }
      }
    }
    String host = probe.string("host", "");
    String path = probe.string("path", "/");
    List<Integer> statuses = new ArrayList<>();
    for (String status : probe.readStringOrStringList("status")) {
      if (status.matches("[2-5][0-9][0-9]")) {
        statuses.add(Integer.valueOf(status));
      } else {
        probe.wrong("status", "must be an HTTP status from 200 to 599, not \"" + status + "\"");
      }
    }
    Optional<InetAddress> vip =
        PromotionSection.parseAddresses(probe, "vip", probe.string("vip").stream().toList())
            .stream()
            .findFirst();
    if (vip.isPresent() && !vips.contains(vip.get())) {
      probe.wrong("vip", "must be one of the addresses in promotion.vip");
    }
    Duration timeout =
        probe.duration("timeout", Probe.TIMEOUT, Duration.ofMillis(100), Probe.MAX_TIMEOUT);
    boolean standbys = probe.bool("standbys", true);
    Probe.ProxyProtocol proxyProtocol =
        probe.word("proxy-protocol", Probe.ProxyProtocol.NONE, Probe.ProxyProtocol.class);
    probe.reportUnknownKeys();
    return new Probe(
        name,
        type,
        vip.or(() -> vips.stream().findFirst()),
        port,
        host,
        path,
        statuses,
        timeout,
        standbys,
        proxyProtocol);
  }
}
