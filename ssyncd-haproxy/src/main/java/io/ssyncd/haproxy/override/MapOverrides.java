package io.ssyncd.haproxy.override;

import io.ssyncd.node.Fields;
import io.ssyncd.node.Figure;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import java.util.List;

/** The entries of maps and ACLs. A scope is a file. */
final class MapOverrides extends OverrideKind {
  static final OverrideKind KIND = new MapOverrides();

  private MapOverrides() {
    super(Kind.HAPROXY_MAP, "maps");
  }

  @Override
  public String settingHelpText() {
    return "Lists glob patterns for the map and ACL files, named as in haproxy.cfg, in which"
        + " run-time changes apply on all balancers, and survive reloads. It needs"
        + " haproxy.admin-socket.";
  }

  @Override
  public boolean allowsBlanksInNames() {
    return true;
  }

  @Override
  RuntimeState newState(
      MemberRuntime runtime, OverrideConfig config, RuntimeState.Succession succession) {
    return new MapStates(runtime, config.selection(), succession);
  }

  @Override
  Fields describeKey(String key) {
    return Fields.of("key", key);
  }

  @Override
  List<Figure> figures(int size) {
    return List.of(
        Figure.gauge(
            "haproxy_map_entries", "Entries in the maps and ACLs that haproxy.maps selects.", size),
        Figure.gauge(
            "haproxy_map_entries_limit",
            "Maximum number of entries in the maps and ACLs that haproxy.maps selects.",
            MapStates.MAX_ENTRIES));
  }
}
