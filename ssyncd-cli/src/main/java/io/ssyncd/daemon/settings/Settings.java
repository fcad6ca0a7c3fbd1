package io.ssyncd.daemon.settings;

import io.ssyncd.daemon.hooks.HookConfig;
import io.ssyncd.data.DataConfig;
import io.ssyncd.files.FileSet;
import io.ssyncd.log.AddressRange;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * All that the configuration file says, checked.
 *
 * @param node for the node itself
 * @param minFreeBytes free space on the log's disk below which the node does not run
 * @param control the socket that {@code ssyncdctl} talks to
 * @param kinds what opens the feeds of each kind of records
 * @param hooks what is run when the node's state changes
 * @param metrics where Prometheus scrapes; empty for {@code off}
 * @param legacy what is done for an old pair
 * @param files directories that members hold equally; empty without a section {@code files}
 * @param data datasets that are live on the leader; empty without a section {@code data}
 * @param warnings what is allowed but should be known: said at every start and by {@code --check}
 * @param values what holds of each key, such as {@code hooks.timeout}, whether the file says so or
 *     not; a name that has keys of its own stands there too, with nothing
 */
public record Settings(
    NodeConfig node,
    long minFreeBytes,
    Control control,
    List<EndpointFactory> kinds,
    HookConfig hooks,
    Optional<InetSocketAddress> metrics,
    Legacy legacy,
    Optional<List<FileSet>> files,
    Optional<DataConfig> data,
    List<Warning> warnings,
    SortedMap<String, String> values) {

  public Settings {
    kinds = List.copyOf(kinds);
    warnings = List.copyOf(warnings);
    SortedMap<String, String> its = new TreeMap<>();
    values.forEach((key, value) -> its.put(key.replaceFirst("^ssyncd\\.", ""), value));
    values = Collections.unmodifiableSortedMap(its);
  }

  /** The same, of another node, and with other warnings. */
  public Settings with(NodeConfig other, List<Warning> instead) {
    return new Settings(
        other, minFreeBytes, control, kinds, hooks, metrics, legacy, files, data, instead, values);
  }

  /**
   * The control socket.
   *
   * @param socket its path, in a directory of the daemon's own
   * @param mode who may connect
   * @param group the group that owns it; empty for the daemon's own
   * @param viewers a group that may only look, by a socket of its own; empty for none
   * @param secrets one that may see secrets as well
   */
  public record Control(
      Path socket,
      Set<PosixFilePermission> mode,
      Optional<String> group,
      Optional<String> viewers,
      Optional<String> secrets) {
    public Control {
      mode = Set.copyOf(mode);
    }

    /** What is allowed but should be known. */
    public List<Warning> warnings() {
      return mode.contains(PosixFilePermission.OTHERS_WRITE)
          ? List.of(
              WarningCatalogue.CONTROL_OPEN.with(
                  "control.mode lets every user on this host control the cluster and delete its"
                      + " records. Remove the write permission for others."))
          : List.of();
    }
  }

  /** The one of that type: for what is done for an old pair, which had two kinds. */
  public <T extends EndpointFactory> T kind(Class<T> type) {
    return kinds.stream().filter(type::isInstance).map(type::cast).findFirst().orElseThrow();
  }

  /**
   * What is done for an old pair beside this cluster.
   *
   * @param socket where the old tool is answered; empty if it is not
   * @param listen where old backups are served while this node leads; empty if they are not
   * @param allow from where they may come
   */
  public record Legacy(
      Optional<Path> socket, Optional<InetSocketAddress> listen, List<AddressRange> allow) {
    /** Nothing. */
    public static final Legacy NONE = new Legacy(Optional.empty(), Optional.empty(), List.of());

    public Legacy {
      allow = List.copyOf(allow);
    }
  }
}
