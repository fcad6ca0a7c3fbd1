package io.ssyncd.daemon.files;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.ssyncd.cli.response.FilesStatusResponse.FileSetSummary;
import io.ssyncd.cli.response.ServiceSummaries;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.OptionalServiceControl;
import io.ssyncd.daemon.metrics.FileSetMetricsCollector;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.cluster.FileSetClusterService;
import io.ssyncd.files.tree.DiskBlobStore;
import io.ssyncd.files.tree.DiskFileSetTree;
import io.ssyncd.log.LogConfig;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.Warning;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Provides the daemon's control commands, metrics, status and warnings for file sets. */
public final class FileSetControlAndMonitoring implements OptionalServiceControl {
  private static final Logger log = LoggerFactory.getLogger(FileSetControlAndMonitoring.class);

  private final FileSets sets;
  private final SystemdSandboxCheck sandbox = SystemdSandboxCheck.forCurrentProcess();

  /**
   * Closing this object also closes the service.
   *
   * @param sets the file set service, which must not be queried before the member has started
   */
  FileSetControlAndMonitoring(FileSets sets) {
    this.sets = sets;
  }

  /**
   * Creates the file set service without starting it. This method does not write to the disk,
   * because another daemon may still own the data directory. Every member runs the service, even a
   * member that stores no file set.
   */
  public static FileSetClusterService createService(Settings settings, List<FileSet> sets) {
    LogConfig cluster = settings.node().log();
    List<FileSet> held =
        sets.stream()
            .filter(set -> set.isReplicatedTo(cluster.member(), cluster.self().witness()))
            .toList();
    SystemdSandboxCheck sandbox = SystemdSandboxCheck.forCurrentProcess();
    held.forEach(
        set ->
            sandbox.checkForMissingPrivileges(set).ifPresent(each -> log.warn("{}", each.text())));
    Path directory = settings.node().dataDirectory().resolve("files");
    DiskBlobStore blobs =
        new DiskBlobStore(directory.resolve("blobs"), 2 * settings.minFreeBytes());
    return new FileSetClusterService(
        held, set -> new DiskFileSetTree(set, blobs), blobs, directory);
  }

  /**
   * Finds the file set service among the member's services, and returns its control commands and
   * monitoring. Closing the returned object also closes the service, so close the member first.
   *
   * @param services the member's services, one of which must implement {@link FileSets}
   */
  public static FileSetControlAndMonitoring fromServices(List<ClusterService> services) {
    return new FileSetControlAndMonitoring(
        services.stream()
            .filter(FileSets.class::isInstance)
            .map(FileSets.class::cast)
            .findFirst()
            .orElseThrow(
                () ->
                    new IllegalArgumentException(
                        "the configuration has a files section, but this build does not support"
                            + " file sets")));
  }

  @Override
  public Map<String, ControlHandler> controlHandlers() {
    return new FileSetHandlers(sets).handlersByName();
  }

  @Override
  public MultiCollector metricsCollector() {
    return new FileSetMetricsCollector(sets);
  }

  @Override
  public ServiceSummaries addSummary(ServiceSummaries others) {
    return others.withFiles(sets.status().stream().map(FileSetSummary::of).toList());
  }

  /**
   * Applies reloaded settings to a file set. Changes to the file set's path and member list are not
   * applied.
   *
   * @param reloadedFileSets all file sets in the reloaded configuration
   * @throws IOException if the file set was removed from the configuration
   */
  public void applyReloadedFileSetSettings(FileSet previousSettings, List<FileSet> reloadedFileSets)
      throws IOException {
    FileSet found =
        reloadedFileSets.stream()
            .filter(each -> each.name().equals(previousSettings.name()))
            .findFirst()
            .orElseThrow(
                () ->
                    new IOException(
                        "the file set was removed from the configuration, but stays active until"
                            + " the daemon restarts"));
    sets.reconfigure(
        new FileSet(
            previousSettings.name(),
            previousSettings.path(),
            previousSettings.members(),
            found.check(),
            found.reload(),
            found.auto(),
            found.exclude(),
            found.settle(),
            found.keep(),
            found.only()));
  }

  @Override
  public List<Warning> warnings() {
    List<Warning> all = new ArrayList<>(sets.warnings());
    sets.status()
        .forEach(each -> sandbox.checkForMissingPrivileges(each.set()).ifPresent(all::add));
    return all;
  }

  @Override
  public void close() {
    sets.close();
  }
}
