package io.ssyncd.haproxy.model;

import io.ssyncd.haproxy.link.HaproxyLink;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.runtime.SimulatedRuntime;
import io.ssyncd.node.runtime.Simulator;
import io.ssyncd.node.simulation.ProxyKind;
import io.ssyncd.node.simulation.SiteView;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Gives each balancer of a simulated site a model of HAProxy and the real endpoint. Each process
 * numbers the servers differently. Only a reloaded process holds its clients. A restarted one
 * serves them at once, so that ssyncd must correct its assignments.
 */
final class HaproxyProxies implements ProxyKind {
  static final Scope TABLE = new Scope(Kind.HAPROXY, HaproxyModel.TABLE);
  private static final List<String> SERVER_NAMES =
      IntStream.range(0, SERVERS).mapToObj(number -> "web" + number).toList();
  private static final int TABLE_SIZE = 1000;
  static final Duration EXPIRE = Duration.ofMinutes(30);

  /** What an entry means for its client. A blank entry means the same as none. */
  record Data(@Nullable String server, long tag) {
    static final Data NONE = new Data(null, 0);

    static Data of(@Nullable SessionRecord record) {
      StickEntry entry = StickEntryCodec.decode(record, null);
      return entry == null
          ? NONE
          : new Data(
              entry.hasServer() ? entry.server().latin1() : null,
              entry.describeData().endsWith("gpt0=0") ? 0 : 1);
    }

    @Override
    public String toString() {
      return "[" + (server == null ? "no server" : server) + (tag == 0 ? "]" : ", banned]");
    }
  }

  private final boolean activeActive;
  private final Duration expire;
  private final List<Balancer> balancers = new ArrayList<>();
  private final List<SessionKey> keys = new ArrayList<>();

  HaproxyProxies(boolean activeActive) {
    this(activeActive, EXPIRE);
  }

  HaproxyProxies(boolean activeActive, Duration expire) {
    this.activeActive = activeActive;
    this.expire = expire;
  }

  @Override
  public Feed feed() {
    return HaproxyLink.FEED;
  }

  @Override
  public boolean isActiveActive() {
    return activeActive;
  }

  @Override
  public Proxy newProxy(Simulator simulator, String host) {
    Balancer balancer = new Balancer(simulator, host);
    balancers.add(balancer);
    return balancer;
  }

  @Override
  public void addWorkload(SiteView site) {
    new StickTableWorkload(site, this, balancers.subList(0, site.balancerCount())).start();
  }

  @Override
  public SessionKey keyOf(int client) {
    while (keys.size() <= client) {
      keys.add(new OpaqueKey(TABLE, Bytes.utf8("\6" + cookieOf(keys.size()))));
    }
    return keys.get(client);
  }

  HaproxyModel haproxy(int balancer) {
    return balancers.get(balancer).haproxy;
  }

  static String cookieOf(int client) {
    return "client-" + client;
  }

  @Override
  public @Nullable Integer serverOf(SessionRecord record) {
    return numberOf(StickEntryCodec.decodeHeader(record).orElseThrow().server().latin1());
  }

  private static @Nullable Integer numberOf(@Nullable String server) {
    return server == null || server.isEmpty() ? null : SERVER_NAMES.indexOf(server);
  }

  final class Balancer implements Proxy {
    final int index = balancers.size();
    final HaproxyModel haproxy;

    /** When a process was last started or killed. */
    long changedMs;

    /** When a process last started empty. */
    long startedMs;

    /** When the daemon's data directory was last deleted, or -1. */
    long wipedMs = -1;

    private long daemonEndedMs = -1;

    private final Simulator simulator;
    private final String host;
    private boolean reloaded;

    Balancer(Simulator simulator, String host) {
      this.host = host;
      this.simulator = simulator;
      this.haproxy = new HaproxyModel(simulator, shuffledConfig());
    }

    boolean isFilled() {
      return haproxy.isRunning() && haproxy.isFilled();
    }

    Data dataOf(String cookie) {
      return new Data(haproxy.serverOf(cookie), haproxy.tagOf(cookie));
    }

    @Override
    public String toString() {
      return host;
    }

    private HaproxyModel.Config shuffledConfig() {
      List<String> servers = new ArrayList<>(SERVER_NAMES);
      Collections.shuffle(servers, simulator.random());
      return new HaproxyModel.Config(servers, TABLE_SIZE, expire);
    }

    @Override
    public void start() {
      reloaded = false;
      haproxy.start();
      startedMs = simulator.nanos() / 1_000_000;
      changedMs = simulator.nanos() / 1_000_000;
    }

    @Override
    public void kill() {
      haproxy.kill();
      changedMs = simulator.nanos() / 1_000_000;
    }

    @Override
    public void reload() {
      haproxy.configure(shuffledConfig());
      reloaded = true;
      haproxy.reload();
      changedMs = simulator.nanos() / 1_000_000;
    }

    @Override
    public boolean isHolding() {
      return reloaded && haproxy.isHolding();
    }

    @Override
    public boolean mayHaveHiddenItsStart() {
      return Math.max(changedMs, daemonEndedMs) > startedMs;
    }

    @Override
    public int serve(int client) {
      return SERVER_NAMES.indexOf(haproxy.visit(cookieOf(client)));
    }

    @Override
    public @Nullable Integer serverOf(int client) {
      return haproxy.isRunning() ? numberOf(haproxy.serverOf(cookieOf(client))) : null;
    }

    @Override
    public List<EndpointFactory> endpoints(SimulatedRuntime daemon, Path dataDirectory) {
      return List.of(haproxy.endpointsFor(daemon, activeActive));
    }

    @Override
    public void onDataDirectoryWiped() {
      wipedMs = simulator.nanos() / 1_000_000;
    }

    @Override
    public void onDaemonEnded() {
      haproxy.closeClientConnections();
      daemonEndedMs = simulator.nanos() / 1_000_000;
    }
  }
}
