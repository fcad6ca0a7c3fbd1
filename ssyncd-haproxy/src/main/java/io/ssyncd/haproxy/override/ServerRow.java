package io.ssyncd.haproxy.override;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The columns of {@code show servers state} that concern overrides.
 *
 * @param adminState the bits of {@code srv_admin_state}
 * @param dnsName the SRV record, or the host name and port, or empty for a fixed address
 */
record ServerRow(
    String backend,
    String name,
    String address,
    int adminState,
    String weight,
    String configuredWeight,
    long secondsSinceChange,
    boolean hasAgent,
    String dnsName,
    boolean hasSrvRecord) {
  // The other bits of the admin state are inherited from a tracked server.
  private static final int FORCED_MAINTENANCE = 0x01;
  private static final int DISABLED_IN_FILE = 0x04;
  private static final int FORCED_DRAIN = 0x08;
  private static final int DNS_FAILURE = 0x20;

  /**
   * Returns what identifies each server on all balancers. That is its name, unless it shares a DNS
   * name with other servers, because each balancer fills such slots in another order. A slot is
   * identified by its address, and is omitted while it has none.
   */
  static Map<ServerRow, String> identify(List<ServerRow> rows) {
    Map<ServerRow, String> identities = new HashMap<>();
    for (List<ServerRow> pool :
        rows.stream()
            .collect(Collectors.groupingBy(row -> List.of(row.backend, row.dnsName)))
            .values()) {
      Map<String, List<ServerRow>> byAddress =
          pool.stream()
              .filter(row -> !row.address.isEmpty() && (row.adminState & DNS_FAILURE) == 0)
              .collect(Collectors.groupingBy(ServerRow::address));
      if (pool.size() == 1 || pool.get(0).dnsName.isEmpty()) {
        pool.forEach(row -> identities.put(row, row.name));
      } else {
        // Servers with one address were not filled by a resolver, so their names are stable.
        byAddress.forEach(
            (address, slots) ->
                slots.forEach(row -> identities.put(row, slots.size() == 1 ? address : row.name)));
      }
    }
    return identities;
  }

  /** An agent sets both settings, and an SRV record sets the weight. */
  List<String> replicatedSettings() {
    return hasAgent
        ? List.of()
        : hasSrvRecord
            ? List.of(ServerSetting.STATE)
            : List.of(ServerSetting.STATE, ServerSetting.WEIGHT);
  }

  /** Returns the argument of {@code set server} for the state or the weight. */
  String valueOf(String setting) {
    return setting.equals(ServerSetting.STATE) ? state() : weight;
  }

  String fullName() {
    return backend + "/" + name;
  }

  /**
   * Returns the address as an operator gives it. Unlike {@link #address}, DNS does not change it.
   */
  String target() {
    return dnsName.isEmpty() ? address : dnsName;
  }

  /** Returns whether the server is behind a socket or a loopback address. */
  boolean isLocal() {
    return target().isEmpty() || address.startsWith("127.") || address.matches("::1:\\d+");
  }

  String state() {
    return (adminState & FORCED_MAINTENANCE) != 0
        ? "maint"
        : (adminState & FORCED_DRAIN) != 0 ? "drain" : "ready";
  }

  boolean isDisabledInFile() {
    return (adminState & DISABLED_IN_FILE) != 0;
  }
}
