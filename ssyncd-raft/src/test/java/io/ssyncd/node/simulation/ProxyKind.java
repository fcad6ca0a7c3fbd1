package io.ssyncd.node.simulation;

import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.runtime.SimulatedRuntime;
import io.ssyncd.node.runtime.Simulator;
import io.ssyncd.session.Feed;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Supplies the proxies of a {@link Site}. Clients and servers are identified by numbers from 0. A
 * session must not expire within {@link History#LENGTH}.
 */
public interface ProxyKind {
  int SERVERS = 4;

  Feed feed();

  /** Returns whether clients use all balancers at once, instead of the one that holds the VIP. */
  boolean isActiveActive();

  /** Creates a host's proxy, which does not run yet. */
  Proxy newProxy(Simulator simulator, String host);

  SessionKey keyOf(int client);

  /** Returns the server that a replicated record names, or null if it names none. */
  @Nullable Integer serverOf(SessionRecord record);

  /** Schedules the clients, commands and checks that only this kind of proxy has. */
  default void addWorkload(SiteView site) {}

  /** The proxy of one host, through all its restarts. No method may block. */
  interface Proxy {
    /** Starts a process without sessions. */
    void start();

    void kill();

    /** Replaces the running process as gently as the proxy can, and keeps its sessions. */
    void reload();

    /** Returns whether the running proxy delays requests until it has its sessions. */
    default boolean isHolding() {
      return false;
    }

    /** See {@link Exemption#PROXY_START_UNKNOWN}. */
    default boolean mayHaveHiddenItsStart() {
      return false;
    }

    /** Returns the server that gets the client's request. Called only while the proxy runs. */
    int serve(int client);

    /** Returns the server to which the client would stick, or null. Changes nothing. */
    @Nullable Integer serverOf(int client);

    /** Returns the factories for a daemon that starts on this host. */
    List<EndpointFactory> endpoints(SimulatedRuntime daemon, Path dataDirectory);

    /** Closes the sockets of a daemon that has exited or was killed. */
    void onDaemonEnded();

    default void onDataDirectoryWiped() {}
  }
}
