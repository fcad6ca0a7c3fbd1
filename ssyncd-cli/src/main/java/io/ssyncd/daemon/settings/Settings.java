package io.ssyncd.daemon.settings;

import io.ssyncd.daemon.hooks.HookConfig;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.directories.cluster.DirectoryClusterService;
import io.ssyncd.files.FileSet;
import io.ssyncd.log.AddressRange;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.HostWarning;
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
 * The validated contents of the configuration file.
 *
 * @param node this member's settings for the Raft log and for record replication
 * @param minFreeBytes the free space that the Raft log's disk must have for the member to run
 * @param control the settings of the socket that {@code ssyncdctl} connects to
 * @param kinds for each record kind, the factory that gives access to its records in Pound or the
 *     kernel
 * @param hooks the programs to run when the member's state changes
 * @param metrics the listen address for Prometheus; empty for {@code off}
 * @param legacy the settings for compatibility with the C++ ssyncd
 * @param files the file sets; empty without a section {@code files}
 * @param data the datasets; empty without a section {@code data}
 * @param directories the shared directories, including those that this member does not hold
 * @param dataPort the port for datasets and shared directories
 * @param warnings warnings about valid but risky settings, shown at every start and by {@code
 *     --check}
 * @param values the effective value of each key, such as {@code hooks.timeout}, including defaults;
 *     a named subsection maps to an empty string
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
    Optional<DatasetReplicationConfig> data,
    List<DirectoryConfig> directories,
    int dataPort,
    List<Warning> warnings,
    SortedMap<String, String> values) {

  /**
   * @hidden
   */
  public Settings {
    kinds = List.copyOf(kinds);
    directories = List.copyOf(directories);
    warnings = List.copyOf(warnings);
    SortedMap<String, String> unprefixedValues = new TreeMap<>();
    values.forEach((key, value) -> unprefixedValues.put(key.replaceFirst("^ssyncd\\.", ""), value));
    values = Collections.unmodifiableSortedMap(unprefixedValues);
  }

  /**
   * @hidden
   */
  @Override
  public HookConfig hooks() {
    return hooks;
  }

  /**
   * @hidden
   */
  @Override
  public Optional<List<FileSet>> files() {
    return files;
  }

  /**
   * @hidden
   */
  @Override
  public Optional<DatasetReplicationConfig> data() {
    return data;
  }

  /**
   * @hidden
   */
  @Override
  public List<DirectoryConfig> directories() {
    return directories;
  }

  /**
   * Returns a copy of these settings in which {@link #node()} and {@link #warnings()} are replaced.
   */
  public Settings with(NodeConfig other, List<Warning> newWarnings) {
    return new Settings(
        other,
        minFreeBytes,
        control,
        kinds,
        hooks,
        metrics,
        legacy,
        files,
        data,
        directories,
        dataPort,
        newWarnings,
        values);
  }

  /**
   * Returns the shared directories that this member holds.
   *
   * @hidden
   */
  public List<DirectoryConfig> localDirectories() {
    boolean witness = node.log().self().witness();
    return directories.stream()
        .filter(each -> DirectoryClusterService.isHeldBy(each, node.name(), witness))
        .toList();
  }

  /**
   * The settings of the control socket.
   *
   * @param socket the socket's path, in a directory that belongs to the daemon
   * @param mode the socket's permissions
   * @param group the group that owns the socket; empty for the daemon's group
   * @param viewers the group with read-only access through a separate socket; empty for none
   * @param secrets the group that may also see secret session keys; empty for none
   */
  public record Control(
      Path socket,
      Set<PosixFilePermission> mode,
      Optional<String> group,
      Optional<String> viewers,
      Optional<String> secrets) {
    /**
     * @hidden
     */
    public Control {
      mode = Set.copyOf(mode);
    }

    /** Returns a warning if the socket's mode lets every local user control the cluster. */
    public List<Warning> warnings() {
      return mode.contains(PosixFilePermission.OTHERS_WRITE)
          ? List.of(
              HostWarning.CONTROL_OPEN.createWarning(
                  "control.mode lets every user on this host control the cluster and delete its"
                      + " records. Remove the write permission for others."))
          : List.of();
    }
  }

  /**
   * Returns the configured factory for one kind of record, selected by the factory's class. The
   * factory gives access to those records in the proxy or the kernel. The legacy compatibility code
   * reads the Pound and xt_recent settings from it.
   */
  public <T extends EndpointFactory> T kind(Class<T> type) {
    return kinds.stream().filter(type::isInstance).map(type::cast).findFirst().orElseThrow();
  }

  /**
   * The settings for compatibility with the legacy C++ ssyncd.
   *
   * @param socket the control socket for the legacy tool; empty if disabled
   * @param listen the address on which the leader serves legacy backups; empty if disabled
   * @param allow the address ranges from which legacy backups may connect
   */
  public record Legacy(
      Optional<Path> socket, Optional<InetSocketAddress> listen, List<AddressRange> allow) {
    /** Settings that disable all legacy compatibility features. */
    public static final Legacy NONE = new Legacy(Optional.empty(), Optional.empty(), List.of());

    /**
     * @hidden
     */
    public Legacy {
      allow = List.copyOf(allow);
    }
  }
}
