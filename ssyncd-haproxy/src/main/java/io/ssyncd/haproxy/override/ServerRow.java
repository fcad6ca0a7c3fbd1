package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.Server;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One line of {@code show servers state}. Later releases of HAProxy only append columns.
 *
 * @param adminState the bits of {@code srv_admin_state}
 * @param checkState those of {@code srv_check_state}
 * @param agentState those of {@code srv_agent_state}
 */
record ServerRow(List<String> columns, int adminState, int checkState, int agentState) {
  enum Column {
    BACKEND_ID(0),
    BACKEND(1),
    ID(2),
    NAME(3),
    ADDRESS(4),
    ADMIN_STATE(6),
    WEIGHT(7),
    CONFIGURED_WEIGHT(8),
    CHECK_STATE(13),
    AGENT_STATE(14),
    HOST_NAME(17),
    PORT(18),
    SRV_RECORD(19),
    CHECK_PORT(21),
    CHECK_ADDRESS(22),
    AGENT_ADDRESS(23),
    AGENT_PORT(24);

    private final int index;

    Column(int index) {
      this.index = index;
    }
  }

  static final int CHECK_CONFIGURED = 0x02;
  static final int CHECK_ENABLED = 0x04;

  // The other bits of the admin state are inherited from a tracked server.
  private static final int FORCED_MAINTENANCE = 0x01;
  private static final int DISABLED_IN_FILE = 0x04;
  private static final int FORCED_DRAIN = 0x08;
  private static final int DNS_FAILURE = 0x20;

  /** Returns the servers of a backend, given its name or {@code #id}, or none if it is unknown. */
  static List<ServerRow> read(AdminSocket socket, String backend)
      throws IOException, InterruptedException {
    String output = socket.call("show servers state " + AdminSocket.quote(backend));
    return output.startsWith("Can't find backend")
        ? List.of()
        : Server.parseLines(output, ServerRow::parse);
  }

  private static ServerRow parse(String line) {
    String[] columns = line.split(" ", -1);
    return new ServerRow(
        Arrays.asList(columns),
        Integer.parseInt(columns[Column.ADMIN_STATE.index]),
        Integer.parseInt(columns[Column.CHECK_STATE.index]),
        Integer.parseInt(columns[Column.AGENT_STATE.index]));
  }

  /**
   * Returns what identifies each server on all balancers, by its local name. That is its name,
   * unless it shares a DNS name with other servers, because each balancer fills such slots in
   * another order. A slot is identified by its address, and is omitted while it has none.
   *
   * @param rows the servers of one backend
   */
  static Map<String, String> identify(List<ServerRow> rows) {
    Map<String, String> identities = new HashMap<>();
    for (List<ServerRow> pool :
        rows.stream().collect(Collectors.groupingBy(ServerRow::dnsName)).values()) {
      if (pool.size() == 1 || pool.get(0).dnsName().isEmpty()) {
        pool.forEach(row -> identities.put(row.name(), row.name()));
        continue;
      }
      // Servers with one address were not filled by a resolver, so their names are stable.
      pool.stream()
          .filter(row -> !row.address().isEmpty() && (row.adminState & DNS_FAILURE) == 0)
          .collect(Collectors.groupingBy(ServerRow::address))
          .forEach(
              (address, slots) ->
                  slots.forEach(
                      row -> identities.put(row.name(), slots.size() == 1 ? address : row.name())));
    }
    return identities;
  }

  /** Finds a server by its name or its {@code #id}. */
  static @Nullable ServerRow find(List<ServerRow> rows, String server) {
    return rows.stream()
        .filter(row -> row.name().equals(server) || server.equals("#" + row.id()))
        .findFirst()
        .orElse(null);
  }

  /** Returns an empty text for a value that is not set. */
  String column(Column column) {
    String text = column.index < columns.size() ? columns.get(column.index) : "";
    return text.equals("-") ? "" : text;
  }

  String backendId() {
    return columns.get(Column.BACKEND_ID.index);
  }

  String backend() {
    return columns.get(Column.BACKEND.index);
  }

  String id() {
    return columns.get(Column.ID.index);
  }

  String name() {
    return columns.get(Column.NAME.index);
  }

  String fullName() {
    return backend() + "/" + name();
  }

  String port() {
    return column(Column.PORT);
  }

  /** Returns {@code IP:PORT}, or an empty text for a Unix socket or an unresolved name. */
  String address() {
    return column(Column.ADDRESS).isEmpty() ? "" : column(Column.ADDRESS) + ":" + port();
  }

  boolean hasSrvRecord() {
    return !column(Column.SRV_RECORD).isEmpty();
  }

  /** Returns the SRV record, or the host name and port, or an empty text for a fixed address. */
  String dnsName() {
    return hasSrvRecord()
        ? column(Column.SRV_RECORD)
        : column(Column.HOST_NAME).isEmpty() ? "" : column(Column.HOST_NAME) + ":" + port();
  }

  /**
   * Returns the address as an operator gives it. Unlike {@link #address}, DNS does not change it.
   */
  String target() {
    return dnsName().isEmpty() ? address() : dnsName();
  }

  String state() {
    return (adminState & FORCED_MAINTENANCE) != 0
        ? "maint"
        : (adminState & FORCED_DRAIN) != 0 ? "drain" : "ready";
  }

  String configuredState() {
    return (adminState & DISABLED_IN_FILE) != 0 ? "maint" : "ready";
  }
}
