package io.ssyncd.daemon.directories;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.ssyncd.cli.response.DirectoryStatusResponse.DirectorySummary;
import io.ssyncd.cli.response.ServiceSummaries;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.OptionalServiceControl;
import io.ssyncd.daemon.metrics.DirectoryMetricsCollector;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.data.stream.DataPort;
import io.ssyncd.directories.Directories;
import io.ssyncd.directories.cluster.DirectoryClusterService;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.Warning;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Provides the daemon's control commands, metrics, status and warnings for shared directories. */
public final class DirectoryControlAndMonitoring implements OptionalServiceControl {
  private final Directories directories;

  /** Closing this object also closes the service. */
  DirectoryControlAndMonitoring(Directories directories) {
    this.directories = directories;
  }

  /**
   * Creates the service before the member starts. This method does not touch the indexes, because
   * another daemon may still own the data directory.
   */
  public static OptionalServiceControl create(
      Settings settings, DataPort port, Consumer<ClusterService> registerService) {
    if (!settings.localDirectories().isEmpty()) {
      SqliteLibrary.load();
    }
    DirectoryClusterService service =
        new DirectoryClusterService(
            settings.directories(),
            settings.node().log(),
            port,
            settings.node().dataDirectory().resolve("directories"),
            settings.minFreeBytes());
    registerService.accept(service);
    return new DirectoryControlAndMonitoring(service);
  }

  @Override
  public Map<String, ControlHandler> controlHandlers() {
    return new DirectoryHandlers(directories).handlersByName();
  }

  @Override
  public MultiCollector metricsCollector() {
    return new DirectoryMetricsCollector(directories::status);
  }

  @Override
  public ServiceSummaries addSummary(ServiceSummaries others) {
    return others.withDirectories(directories.status().stream().map(DirectorySummary::of).toList());
  }

  @Override
  public List<Warning> warnings() {
    return directories.warnings();
  }

  @Override
  public void close() {
    directories.close();
  }
}
