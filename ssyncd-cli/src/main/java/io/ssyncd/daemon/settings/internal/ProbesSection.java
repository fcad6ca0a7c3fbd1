package io.ssyncd.daemon.settings.internal;

import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.NodeConfig.Probes;
import io.ssyncd.source.KindSettings;
import io.ssyncd.source.settings.Reload;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads {@code promotion.probes} and {@code promotion.probe-addresses}. */
final class ProbesSection {
  static final SettingGroup SETTINGS = new SettingGroup("promotion", Reload.REPLICATION);

  private static final Setting<Probe.Type> TYPE =
      SETTINGS.add(
          Setting.word("probes.NAME.type", Probe.Type.HTTP),
          "Selects what the probe sends: a TCP connection, or an HTTP or HTTPS request. Every 2 s,"
              + " each balancer is probed from another member, and a balancer that fails where"
              + " another passes is not ready. Configure the same probes on all members.");
  private static final Setting<Integer> PORT =
      SETTINGS.add(
          Setting.of(
              "probes.NAME.port",
              "number, 1 to 65535",
              "80 for http, 443 for https",
              (probe, key) -> probe.integer(key, TYPE.read(probe).defaultPort(), 1, 65535)),
          "Sets the port that clients use. A tcp probe requires it.");
  private static final Setting<String> HOST =
      SETTINGS.add(
          Setting.text("probes.NAME.host", "")
              .withType("host name")
              .withDefaultText("the VIP, without SNI"),
          "Sets the name in the Host header and in SNI. ssyncd never resolves this name.");
  private static final Setting<String> PATH =
      SETTINGS.add(
          Setting.text("probes.NAME.path", "/"), "Sets the path and query of the GET request.");
  private static final Setting<List<String>> STATUS =
      SETTINGS.add(
          ConfigSection.oneOrMany("probes.NAME.status", "HTTP status, or a list")
              .withDefaultText("any from 200 to 399"),
          "Lists the statuses with which the probe passes. A redirect is never followed.");
  private static final Setting<Optional<String>> VIP =
      SETTINGS.add(
          Setting.of(
              "probes.NAME.vip", "IP address", "the first of promotion.vip", KindSettings::string),
          "Selects the VIP at which clients use this service.");
  private static final Setting<Duration> TIMEOUT =
      SETTINGS.add(
          Setting.duration(
              "probes.NAME.timeout", Probe.TIMEOUT, Duration.ofMillis(100), Probe.MAX_TIMEOUT),
          "Limits the time for the connection and the response's header together.");
  private static final Setting<Boolean> STANDBYS =
      SETTINGS.add(
          Setting.bool("probes.NAME.standbys", true),
          "Chooses whether standbys are probed. Set it to false for a service that runs only on the"
              + " serving balancer.");
  private static final Setting<Probe.ProxyProtocol> PROXY_PROTOCOL =
      SETTINGS.add(
          Setting.word("probes.NAME.proxy-protocol", Probe.ProxyProtocol.NONE),
          "Selects the PROXY header that the probe sends first, for a listener with accept-proxy.");
  private static final Setting<List<InetAddress>> ADDRESSES =
      SETTINGS.add(
          ConfigSection.oneOrMany("probe-addresses.NAME", "IP address, or a list")
              .withDefaultText("the member's Raft address")
              .map(PromotionSection::parseAddresses),
          "Sets the address at which the member NAME is probed. Use it if the member's Raft address"
              + " is not on the clients' network. List one address for each IP version of the"
              + " VIPs.");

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
      addresses.put(member, ADDRESSES.read(members, member));
    }
    try {
      return new Probes(probes, addresses);
    } catch (IllegalArgumentException e) {
      promotion.wrong("probes", "is invalid: " + e.getMessage());
      return Probes.NONE;
    }
  }

  private static Probe readProbe(String name, ConfigSection probe, List<InetAddress> vips) {
    Probe.Type type = TYPE.read(probe);
    int port = PORT.read(probe);
    if (type == Probe.Type.TCP) {
      if (!PORT.isSet(probe)) {
        PORT.reject(probe, "is missing");
      }
      for (Setting<?> httpOnly : List.of(HOST, PATH, STATUS)) {
        if (httpOnly.isSet(probe)) {
          httpOnly.reject(probe, "requires the type http or https");
        }
      }
    }
    String host = HOST.read(probe);
    String path = PATH.read(probe);
    List<Integer> statuses = new ArrayList<>();
    for (String status : STATUS.read(probe)) {
      if (status.matches("[2-5][0-9][0-9]")) {
        statuses.add(Integer.valueOf(status));
      } else {
        STATUS.reject(probe, "must be an HTTP status from 200 to 599, not \"" + status + "\"");
      }
    }
    Optional<InetAddress> vip =
        PromotionSection.parseAddresses(probe, VIP.key(), VIP.read(probe).stream().toList())
            .stream()
            .findFirst();
    if (vip.isPresent() && !vips.contains(vip.get())) {
      VIP.reject(probe, "must be one of the addresses in promotion.vip");
    }
    Duration timeout = TIMEOUT.read(probe);
    boolean standbys = STANDBYS.read(probe);
    Probe.ProxyProtocol proxyProtocol = PROXY_PROTOCOL.read(probe);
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
