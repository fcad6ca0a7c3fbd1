package io.ssyncd.haproxy.override;

import io.ssyncd.node.Fields;
import io.ssyncd.node.Figure;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import java.util.List;

/** The administrative states and weights of servers. A scope is a backend. */
final class ServerOverrides extends OverrideKind {
  static final OverrideKind KIND = new ServerOverrides();

  private ServerOverrides() {
    super(Kind.HAPROXY_SERVER, "server-states");
  }

  @Override
  public String settingHelpText() {
    return "Lists glob patterns for the backends in which maintenance, drain and weight that an"
        + " operator sets on any balancer apply on all balancers, and survive reloads. It"
        + " needs haproxy.admin-socket. A wildcard leaves out servers at sockets or loopback"
        + " addresses, and the backends in haproxy.per-host-addresses.";
  }

  @Override
  public boolean allowsBlanksInNames() {
    return false;
  }

  @Override
  RuntimeState newState(
      MemberRuntime runtime, OverrideConfig config, RuntimeState.Succession succession) {
    return new ServerStates(config, succession);
  }

  @Override
  Fields describeKey(String key) {
    int blank = key.lastIndexOf(' ');
    return blank > 0
        ? Fields.of(
            "key", key, "server", key.substring(0, blank), "setting", key.substring(blank + 1))
        : Fields.of("key", key);
  }

  @Override
  List<Figure> figures(int size) {
    return List.of(
        Figure.gauge(
            "haproxy_watched_servers",
            "Servers in the backends that haproxy.server-states selects.",
            size));
  }
}
