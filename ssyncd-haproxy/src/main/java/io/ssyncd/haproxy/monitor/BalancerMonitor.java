package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.admin.HaproxyRelease;
import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.haproxy.admin.StickRules;
import io.ssyncd.haproxy.link.HaproxyLink;
import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.peer.TableCapacity;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.source.readiness.Findings;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Keeps track of the local HAProxy's tables and servers, compares them with the other balancers',
 * and supplies the server IDs for writes. {@link #check} runs on the readiness thread, and the
 * other methods are thread-safe.
 */
public final class BalancerMonitor {
  private static final long ADMIN_POLL_NANOS = Duration.ofMillis(750).toNanos();

  /** How often unchanged inputs are compared, so that {@link LocalServices} can settle. */
  private static final long RECHECK_NANOS = Duration.ofSeconds(10).toNanos();

  private final MemberRuntime runtime;
  public final AdminClient admin;
  public final InventoryExchange exchange;

  private final HaproxyConfig config;
  private final HaproxyLink link;
  private final ServerComparison comparison;
  private final BackendComparison backendComparison;
  private final HoldCheck holdCheck;
  private final LocalServicesFile localServices;
  private final TableCapacities capacities = new TableCapacities();
  private final ServerIds serverIds = new ServerIds();
  private long lastPollNanos;
  private long rulesEqualNanos;
  private boolean rulesDiffer;
  private long comparedNanos;

  /** The inputs from which {@link #findings} resulted, or none if time alone can change them. */
  private List<Object> comparedInputs = List.of();

  private volatile Findings findings = new Findings();
  private volatile Optional<Warning> socketWarning = Optional.empty();

  public BalancerMonitor(
      MemberRuntime runtime,
      HaproxyConfig config,
      HaproxyLink link,
      LocalServicesFile localServices) {
    this.runtime = runtime;
    this.exchange = new InventoryExchange(runtime);
    this.lastPollNanos = runtime.nanoTime() - ADMIN_POLL_NANOS;
    this.rulesEqualNanos = runtime.nanoTime();
    this.config = config;
    this.link = link;
    this.admin = new AdminClient(runtime, config);
    this.localServices = localServices;
    this.comparison =
        new ServerComparison(
            config.perHostAddresses(), config.ignoreHealth(), localServices.load());
    this.backendComparison = new BackendComparison(config.ignoreHealth());
    this.holdCheck = new HoldCheck(config);
  }

  /** Returns whether the admin socket has shown the local servers. */
  public boolean knowsServers() {
    return admin.servers() != null;
  }

  /** Returns the ID to write with an entry's server, or 0. */
  public int serverId(Scope table, Bytes server) {
    return serverIds.idOf(table, server);
  }

  /** Returns the name of the server that a local ID selects in a table, or an empty name. */
  public Bytes serverName(Scope table, int serverId) {
    StickRules rules = Objects.requireNonNullElse(admin.rules(), StickRules.NONE);
    Set<String> users = rules.forTables(table.name()::equals).byBackend().keySet();
    return Bytes.utf8(serverIds.lookup().nameOf(table.name(), serverId, users));
  }

  /** Returns whether the entry's server is known to receive no clients. */
  public boolean hasDownServer(StickEntry entry) {
    return serverIds.lookup().isDown(entry.key().scopeName(), entry.server().latin1());
  }

  /** Like {@link AdminClient#inspectNewProcess}, but also updates the server IDs. */
  public boolean inspectNewProcess(LocalTables tables, TableView state)
      throws InterruptedException {
    boolean transferComplete = admin.inspectNewProcess(tables);
    // The other balancers may ask for a new server as soon as the hold has ended.
    publish(tables, exchange.view(), findServerKeys(state));
    return transferComplete;
  }

  /**
   * Asks the other balancers about servers that a write has met for the first time and could not
   * identify. The leader may just have renamed them. Returns whether another write is needed.
   */
  public boolean identifyNewServers(LocalTables tables, TableView state) {
    if (!knowsServers() || !serverIds.markMissingIdsAsRequested()) {
      return false;
    }
    exchange.refresh();
    Map<String, Set<String>> keys = findServerKeys(state);
    publish(tables, exchange.view(), keys);
    return rewriteIfIdsAreKnownNow(tables, keys);
  }

  private synchronized void publish(
      LocalTables tables, OtherBalancers others, Map<String, Set<String>> keys) {
    SortedMap<String, Integer> sizes = new TreeMap<>();
    tables.scopes().forEach(scope -> sizes.put(scope.name(), tables.sizeLimit(scope)));
    Set<String> nopurge = admin.configuration.nopurgeTables();
    Map<String, Map<String, Integer>> reported = new HashMap<>();
    others.inventories().forEach((member, its) -> reported.put(member, its.tableSizes()));
    capacities.update(sizes, reported, exchange.otherBalancers(), nopurge);
    tables.evictions.setNopurge(Objects.requireNonNullElse(nopurge, Set.of()));
    tables.evictions.setSmallerThanElsewhere(
        tables.scopes().stream()
            .filter(scope -> capacities.isLargerAnywhere(scope.name(), tables.sizeLimit(scope)))
            .collect(Collectors.toSet()));
    StickRules rules = admin.rules();
    exchange.publish(
        new Inventory(
            sizes,
            admin.servers(),
            serverIds.update(admin.servers(), others, keys),
            rules == null ? null : rules.forTables(sizes::containsKey),
            config.activeActive(),
            comparison.establishedServices(),
            admin.backends()));
  }

  public TableCapacity capacity(Scope table) {
    return capacities.of(table.name());
  }

  /** Returns whether this member lacks a table that it should have. */
  public boolean isRequired(Scope missingTable) {
    String name = missingTable.name();
    return !config.isSummed(name) && !config.holdsSums(name) && exchange.view().requireTable(name);
  }

  public List<Warning> warnings() {
    return Stream.concat(findings.warnings().stream(), socketWarning.stream()).toList();
  }

  /** Sets or clears the reason why this member has no cluster socket. */
  public void setSocketWarning(Optional<Warning> warning) {
    socketWarning = warning;
  }

  /** Runs all checks. During a reload, the previous result stands. */
  public Readiness check(TableView state) throws InterruptedException {
    exchange.poll();
    LocalTables tables = link.tables();
    if (tables != null) {
      findings = check(tables, state);
      return findings.readiness();
    }
    comparedInputs = List.of();
    if (!link.isReloading()) {
      exchange.publish(null);
      findings = new Findings();
    }
    return findings.readiness();
  }

  private Findings check(LocalTables tables, TableView state) throws InterruptedException {
    if (runtime.nanoTime() - lastPollNanos >= ADMIN_POLL_NANOS) {
      lastPollNanos = runtime.nanoTime();
      admin.poll(tables);
    }
    OtherBalancers others = exchange.view();
    List<Object> inputs = listInputs(tables, state, others);
    long now = runtime.nanoTime();
    if (now - comparedNanos < RECHECK_NANOS && inputs.equals(comparedInputs)) {
      rulesEqualNanos = now;
      return findings;
    }
    Findings found = compare(tables, state, others);
    boolean stable =
        !rulesDiffer
            && !comparison.hasDifferences()
            && !backendComparison.hasDifferences()
            && !serverIds.hasMissingIds()
            && !config.sumsAnyTable();
    comparedInputs = stable ? inputs : List.of();
    comparedNanos = now;
    return found;
  }

  /** Lists what {@link #compare} reads. The numbers of entries are not among it. */
  private List<Object> listInputs(LocalTables tables, TableView state, OtherBalancers others) {
    List<Object> inputs = new ArrayList<>();
    Collections.addAll(
        inputs,
        tables,
        tables.sharedNames(),
        tables.hasOverflowed(),
        admin.snapshot(),
        findOverriddenScopes(state),
        others,
        comparison.establishedServices(),
        !serverIds.hasMissingIds(),
        link.counterExchange().view());
    for (Scope scope : tables.scopes()) {
      Collections.addAll(inputs, tables.sizeLimit(scope), tables.hasOversizedKeys(scope));
    }
    for (Scope scope : state.counts().keySet()) {
      if (scope.kind() == Kind.HAPROXY) {
        Collections.addAll(inputs, scope, Set.copyOf(state.countsByTarget(scope).keySet()));
      }
    }
    return inputs;
  }

  private Findings compare(LocalTables tables, TableView state, OtherBalancers others) {
    Findings found = new Findings();
    StickTableCheck.run(
        config,
        tables,
        admin.tableListing.unsharedTables(),
        admin.tableListing.disabledTables(),
        state,
        others,
        found);

    List<Server> servers = admin.servers();
    Map<String, Set<String>> keys = servers == null ? Map.of() : findServerKeys(state);
    publish(tables, others, keys);
    comparison.compare(
        Objects.requireNonNullElse(servers, List.of()),
        admin.configuration.hostAddresses(),
        serverIds.lookup(),
        others,
        keys,
        runtime.nanoTime(),
        found);
    localServices.store(comparison.establishedServices());
    if (servers != null) {
      rewriteIfIdsAreKnownNow(tables, keys);
      holdCheck.run(
          admin.configuration.sections(), tables.sharedNames(), findOverriddenScopes(state), found);
      holdCheck.checkTransfer(admin.configuration.brokenTransfer(), tables.sharedNames(), found);
    }
    backendComparison.compare(admin.backends(), servers, others, runtime.nanoTime(), found);
    compareRules(others, found);
    compareModes(others, found);
    checkRelease(found);
    CounterCheck counters =
        new CounterCheck(config, tables, admin.configuration.byteRateFactors(), found);
    counters.checkLocalTables(admin.hasPlainPeers());
    counters.checkOtherBalancers(
        link.counterExchange().view(),
        others.inventories().keySet(),
        link.counters().hasOverflowed());
    reportWhatIsNotChecked(others, found);
    return found;
  }

  /** Only active-active balancers routinely change entries that ssyncd has written. */
  private void checkRelease(Findings to) {
    HaproxyRelease release = admin.haproxyRelease();
    if (release != null && release.withholdsUpdates() && config.activeActive()) {
      to.add(
          HaproxyWarning.HAPROXY_RELEASE_FAULTY,
          "HAProxy %s.%d does not report some changes to its peers, so a move or a ban can reach the other balancers late. Install the newest %s release."
              .formatted(release.branch(), release.patch(), release.branch()),
          Readiness.READY);
    }
  }

  private void compareModes(OtherBalancers others, Findings to) {
    Set<String> differing =
        others.withInventory(its -> its.activeActive() != config.activeActive());
    if (!differing.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_MODE_DIFFERS,
          "haproxy.mode is %s on this member, but not on %s. Clients that use several balancers can change their server."
              .formatted(config.mode(), Findings.list(differing)),
          Readiness.READY);
    }
  }

  /** The leader's rules are the reference, so a rollout never moves leadership. */
  private void compareRules(OtherBalancers others, Findings to) {
    StickRules own = admin.rules();
    Inventory leader = others.leaderInventory();
    StickRules reference = leader == null ? null : leader.rules();
    SortedMap<String, String> differences =
        own == null || reference == null
            ? Collections.emptySortedMap()
            : own.findDifferencesFrom(reference);
    long now = runtime.nanoTime();
    rulesDiffer = !differences.isEmpty();
    if (!rulesDiffer) {
      rulesEqualNanos = now;
    } else if (now - rulesEqualNanos >= ServerComparison.DIFFERENCE_DELAY.toNanos()) {
      to.add(
          HaproxyWarning.HAPROXY_RULES_DIFFER,
          "After a failover from %s to this host, clients could reach other servers: %s."
              .formatted(others.leader(), Findings.list(differences.values())),
          Readiness.notReady(
              "HAProxy has other stick rules than the leader in backend "
                  + Findings.list(differences.keySet())));
    }
    SortedSet<String> unknown = others.withServersButWithoutRules();
    String reason = admin.whyRulesAreUnknown();
    if (reason != null || !unknown.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_RULES_UNCHECKED,
          reason != null
              ? "This HAProxy's stick rules are not compared, because " + reason + "."
              : "The stick rules of %s are unknown, so they are not compared."
                  .formatted(Findings.list(unknown)),
          Readiness.READY);
    }
  }

  private boolean rewriteIfIdsAreKnownNow(LocalTables tables, Map<String, Set<String>> keys) {
    boolean rewrite = serverIds.areMissingIdsKnownNow(keys);
    if (rewrite) {
      tables.requestFullWrite();
    }
    return rewrite;
  }

  /** Call when a full write begins, because it visits all entries again. */
  public void forgetEntriesWithoutId() {
    serverIds.forgetMissingIds();
  }

  private static Set<Scope> findOverriddenScopes(TableView state) {
    return Set.copyOf(Lists.filter(state.counts().keySet(), scope -> scope.kind().isOverride()));
  }

  private static Map<String, Set<String>> findServerKeys(TableView state) {
    Map<String, Set<String>> keys = new HashMap<>();
    for (Scope scope : state.counts().keySet()) {
      if (scope.kind() == Kind.HAPROXY) {
        keys.put(
            scope.name(),
            state.countsByTarget(scope).keySet().stream()
                .flatMap(template -> StickEntryCodec.decodeHeader(template).stream())
                .map(header -> header.server().latin1())
                .filter(key -> !key.isEmpty())
                .collect(Collectors.toSet()));
      }
    }
    return keys;
  }

  private void reportWhatIsNotChecked(OtherBalancers others, Findings to) {
    String problem = admin.problem();
    if (problem != null) {
      to.add(
          HaproxyWarning.HAPROXY_ADMIN_SOCKET,
          problem,
          // Like a difference, it counts against a standby only if a better balancer exists.
          others.leading() || !others.anyKnowsServers()
              ? Readiness.READY
              : Readiness.notReady("HAProxy's admin socket is not usable (haproxy-admin-socket)"));
    } else if (exchange.encodedBytes() > InventoryExchange.MAX_ENCODED_BYTES) {
      to.add(
          HaproxyWarning.HAPROXY_SERVERS_UNCHECKED,
          "This balancer's list of servers has %d bytes, but the limit is %d. The other balancers cannot compare their servers with it."
              .formatted(exchange.encodedBytes(), InventoryExchange.MAX_ENCODED_BYTES),
          Readiness.READY);
    } else if (!others.withoutServers().isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_SERVERS_UNCHECKED,
          "The names, addresses and health of HAProxy's servers on %s are unknown, so they are not compared."
              .formatted(Findings.list(others.withoutServers())),
          Readiness.READY);
    }
  }
}
