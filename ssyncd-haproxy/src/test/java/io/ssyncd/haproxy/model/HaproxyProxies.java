package io.ssyncd.haproxy.model;

import io.ssyncd.haproxy.link.HaproxyLink;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.runtime.SimulatedRuntime;
import io.ssyncd.node.runtime.Simulator;
import io.ssyncd.node.simulation.ProxyKind;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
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
  private static final Scope TABLE = new Scope(Kind.HAPROXY, HaproxyModel.TABLE);
  private static final List<String> SERVER_NAMES =
      IntStream.range(0, SERVERS).mapToObj(number -> "web" + number).toList();
  private static final int TABLE_SIZE = 1000;
  private static final Duration EXPIRE = Duration.ofMinutes(30);

  private final boolean activeActive;
  private final List<SessionKey> keys = new ArrayList<>();

  HaproxyProxies(boolean activeActive) {
    this.activeActive = activeActive;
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
    return new Balancer(simulator);
  }

  @Override
  public SessionKey keyOf(int client) {
    while (keys.size() <= client) {
      keys.add(new OpaqueKey(TABLE, Bytes.utf8("\6" + cookieOf(keys.size()))));
    }
    return keys.get(client);
  }

  private static String cookieOf(int client) {
    return "client-" + client;
  }

  @Override
  public @Nullable Integer serverOf(SessionRecord record) {
    return numberOf(StickEntryCodec.decodeHeader(record).orElseThrow().server().latin1());
  }

  private static @Nullable Integer numberOf(@Nullable String server) {
    return server == null || server.isEmpty() ? null : SERVER_NAMES.indexOf(server);
  }

  private final class Balancer implements Proxy {
    private final Simulator simulator;
    private final HaproxyModel haproxy;
    private boolean reloaded;

    Balancer(Simulator simulator) {
      this.simulator = simulator;
      this.haproxy = new HaproxyModel(simulator, shuffledConfig());
    }

    private HaproxyModel.Config shuffledConfig() {
      List<String> servers = new ArrayList<>(SERVER_NAMES);
      Collections.shuffle(servers, simulator.random());
      return new HaproxyModel.Config(servers, TABLE_SIZE, EXPIRE);
    }

    @Override
    public void start() {
      reloaded = false;
      haproxy.start();
    }

    @Override
    public void kill() {
      haproxy.kill();
    }

    @Override
    public void reload() {
      haproxy.configure(shuffledConfig());
      reloaded = true;
      haproxy.reload();
    }

    @Override
    public boolean isHolding() {
      return reloaded && haproxy.isHolding();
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
    public void onDaemonEnded() {
      haproxy.closeClientConnections();
    }
  }
}
