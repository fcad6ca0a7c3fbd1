package io.ssyncd.sink.nft;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.HostWarning;
import io.ssyncd.node.warning.KernelWarning;
import io.ssyncd.sink.readiness.IpForwardingSettings;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.MapsOpener;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.nft.NftMaps;
import io.ssyncd.source.nft.NftTableRuleSummary;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Checks the {@code nft} configuration section against this host before the daemon starts, and
 * lists every problem. Unlike {@link NftReadiness}, this check has no access to the replicated
 * records.
 */
record NftConfigPreflightCheck(
    NftConfig config, MapsOpener opener, IpForwardingSettings forwarding) {

  List<Warning> findWarnings() {
    List<Warning> all = new ArrayList<>();
    try (NftMaps kernel = opener.open()) {
      Set<String> names = kernel.all().stream().map(MapShape::name).collect(Collectors.toSet());
      for (String glob : config.maps().findGlobsMatchingNoMap(names)) {
        all.add(
            missingMapOrSetWarning(
                "nft.maps",
                glob,
                "this member can neither replicate nor restore the elements of the missing map"));
      }
      for (String set : new TreeSet<>(config.backends().values())) {
        if (!names.contains(set)) {
          all.add(
              missingMapOrSetWarning(
                  "nft.backends", set, "this member cannot check which backends exist"));
        }
      }
      for (String table : tablesOfSelectedMaps(names)) {
        NftTableRuleSummary rules = kernel.summarizeActiveRules(table).orElse(null);
        if (rules != null
            && forwarding.isForwardingNeededButDisabled(
                rules, IpForwardingSettings.IpVersion.IPV4)) {
          all.add(ipForwardingDisabledWarning(table, "IPv4", "net.ipv4.ip_forward"));
        }
        if (rules != null
            && forwarding.isForwardingNeededButDisabled(
                rules, IpForwardingSettings.IpVersion.IPV6)) {
          all.add(ipForwardingDisabledWarning(table, "IPv6", "net.ipv6.conf.all.forwarding"));
        }
      }
    } catch (IOException e) {
      all.add(
          HostWarning.NOT_CHECKED.createWarning(
              "The nftables maps and forwarding could not be checked (%s). Run the check as root."
                  .formatted(e.getMessage())));
    }
    return all;
  }

  /**
   * Returns the nftables tables that contain the selected maps, each in the form {@code FAMILY
   * TABLE}.
   */
  private Set<String> tablesOfSelectedMaps(Set<String> names) {
    return names.stream()
        .filter(config.maps()::match)
        .map(NftReadiness::tableNameOfMap)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static Warning missingMapOrSetWarning(String settingName, String name, String effect) {
    return KernelWarning.NFT_MAP_MISSING.createWarning(
        "%s names \"%s\", which this host lacks, so %s. Load the farm's rules, or correct the name."
            .formatted(settingName, name, effect));
  }

  private static Warning ipForwardingDisabledWarning(String table, String family, String setting) {
    return HostWarning.FORWARDING_OFF.createWarning(
        "%1$s forwarding is off, so the farm in table %2$s cannot send %1$s clients to backends on other hosts. Set %3$s = 1."
            .formatted(family, table, setting));
  }
}
