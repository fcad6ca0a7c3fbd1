package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.override.BalancerSurvey.Outcome;
import io.ssyncd.haproxy.override.BalancerSurvey.Report;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The condition of a server that a deployment waits for.
 *
 * @param server the server's identity; see {@link ServerRow#identify}
 * @param address its address and port on the asking balancer, or empty if it has none
 * @param state {@code ready}, {@code maint}, or {@code drain}, which maintenance satisfies too
 * @param idle whether the server must also have no sessions
 */
public record DeploymentGoal(
    String backend, String server, String address, String state, boolean idle) {
  // The columns of "show stat".
  private static final int NAME = 1;
  private static final int QUEUED = 2;
  private static final int SESSIONS = 4;
  private static final int STATUS = 17;

  // The bits of the admin state that come from a tracked server.
  private static final int INHERITED_MAINTENANCE = 0x02;
  private static final int INHERITED_DRAIN = 0x10;

  /** A server leaves maintenance as "UP 1/3", before any health check has passed. */
  private static final Set<String> HEALTHY = Set.of("UP", "no check");

  /** After this time, a name without addresses probably has none. */
  private static final Duration FIRST_RESOLUTION = Duration.ofSeconds(30);

  FieldWriter encode(FieldWriter to) {
    return to.writeLatin1(backend)
        .writeLatin1(server)
        .writeLatin1(address)
        .writeLatin1(state)
        .writeBoolean(idle);
  }

  static DeploymentGoal decode(FieldReader from) {
    return new DeploymentGoal(
        from.readLatin1(),
        from.readLatin1(),
        from.readLatin1(),
        from.readLatin1(),
        from.readBoolean());
  }

  /** Looks up the name or address that an operator gave, and returns the goal for all balancers. */
  Optional<DeploymentGoal> resolve(AdminSocket socket) throws IOException, InterruptedException {
    List<ServerRow> rows = ServerRow.read(socket, backend);
    Map<String, String> identities = ServerRow.identify(rows);
    return rows.stream()
        .filter(row -> identities.containsKey(row.name()))
        .filter(row -> server.equals(row.name()) || server.equals(row.address()))
        .findAny()
        .map(
            row ->
                new DeploymentGoal(
                    backend,
                    server.equals(row.name()) ? identities.getOrDefault(server, server) : server,
                    row.address(),
                    state,
                    idle));
  }

  /** Reads the states before the sessions, so that no session can start unnoticed in between. */
  Report check(AdminSocket socket) throws IOException, InterruptedException {
    List<ServerRow> listing = ServerRow.read(socket, backend);
    List<ServerRow> rows = select(listing);
    if (rows.isEmpty()
        && awaitsDns(listing)
        && socket.process().uptime().compareTo(FIRST_RESOLUTION) < 0) {
      return new Report(Outcome.PENDING, "HAProxy has not resolved the backend's servers yet");
    }
    // A frontend may have the backend's name, but not its number.
    String statistics =
        rows.isEmpty() ? "" : socket.run("show stat #" + rows.get(0).backendId() + " 4 -1");
    boolean reached = !rows.isEmpty() || !state.equals("ready");
    List<String> facts = new ArrayList<>(rows.isEmpty() ? List.of("no such server") : List.of());
    for (ServerRow row : rows) {
      String[] columns =
          statistics
              .lines()
              .map(line -> line.split(",", STATUS + 2))
              .filter(each -> each.length > STATUS && each[NAME].equals(row.name()))
              .findFirst()
              .orElseThrow(() -> new IOException("\"show stat\" does not list " + row.fullName()));
      reached &= isReachedBy(row, columns);
      facts.add(describe(row, columns));
    }
    String info = socket.run("show info");
    if (info.contains("\nStopping: 1\n")) {
      throw new IOException("it is stopping");
    }
    if (reached && idle) {
      Set<String> addresses =
          rows.stream().map(ServerRow::address).collect(Collectors.toCollection(HashSet::new));
      if (rows.isEmpty() || !address.isEmpty()) {
        // An old process still uses this address if a reload has given the server another one.
        addresses.add(address);
      }
      Optional<String> remaining =
          LingeringConnections.describe(socket, info, addresses, /* unlisted= */ rows.isEmpty());
      remaining.ifPresent(facts::add);
      reached = remaining.isEmpty();
    }
    return new Report(reached ? Outcome.REACHED : Outcome.PENDING, String.join(", ", facts));
  }

  /** Returns whether there is a DNS name none of whose slots has an address. */
  private static boolean awaitsDns(List<ServerRow> listing) {
    return listing.stream()
        .filter(row -> !row.dnsName().isEmpty())
        .collect(
            Collectors.toMap(
                ServerRow::dnsName, row -> row.address().isEmpty(), Boolean::logicalAnd))
        .containsValue(true);
  }

  /** If the balancers disagree, either the name or the address may mean the operator's machine. */
  private List<ServerRow> select(List<ServerRow> listing) {
    Map<String, String> identities = ServerRow.identify(listing);
    List<ServerRow> known = Lists.filter(listing, row -> identities.containsKey(row.name()));
    Predicate<ServerRow> sameIdentity = row -> server.equals(identities.get(row.name()));
    Predicate<ServerRow> sameAddress = row -> !address.isEmpty() && address.equals(row.address());
    boolean agreed = known.stream().anyMatch(sameIdentity.and(sameAddress));
    return known.stream()
        .filter(agreed ? sameIdentity : sameIdentity.or(sameAddress))
        .sorted(Comparator.comparing(ServerRow::name))
        .toList();
  }

  private boolean isReachedBy(ServerRow row, String[] columns) {
    String actual = stateOf(row);
    return (actual.equals(state) || (actual.equals("maint") && state.equals("drain")))
        && (!state.equals("ready") || HEALTHY.contains(columns[STATUS]))
        && (!idle || (columns[SESSIONS].equals("0") && columns[QUEUED].equals("0")));
  }

  private static String stateOf(ServerRow row) {
    if ((row.adminState() & INHERITED_MAINTENANCE) != 0) {
      return "maint";
    }
    return (row.adminState() & INHERITED_DRAIN) != 0 && row.state().equals("ready")
        ? "drain"
        : row.state();
  }

  private String describe(ServerRow row, String[] columns) {
    String actual = stateOf(row);
    return actual
        + (row.name().equals(server) ? "" : " as " + row.name())
        + (row.address().equals(address) || row.address().isEmpty() ? "" : " at " + row.address())
        + (actual.equals("ready") && !HEALTHY.contains(columns[STATUS])
            ? " but " + columns[STATUS]
            : "")
        + ", "
        + columns[SESSIONS]
        + (columns[SESSIONS].equals("1") ? " session" : " sessions")
        + (columns[QUEUED].equals("0") ? "" : ", " + columns[QUEUED] + " queued");
  }
}
