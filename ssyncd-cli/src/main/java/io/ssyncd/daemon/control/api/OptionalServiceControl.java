package io.ssyncd.daemon.control.api;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.ssyncd.cli.response.ServiceSummaries;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.internal.StatusPart;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Supplies the control commands, metrics and status of an optional service, such as file sets or
 * datasets. The daemon calls these methods only after the member has started.
 */
public interface OptionalServiceControl extends StatusPart, AutoCloseable {
  /** Returns the service's control socket handlers, keyed by command name. */
  Map<String, ControlHandler> controlHandlers();

  MultiCollector metricsCollector();

  /** Returns the summaries of the other services, with this service's summary added. */
  ServiceSummaries addSummary(ServiceSummaries others);

  /** Returns the extra time that this service may add to a leadership transfer or a shutdown. */
  default Duration extraTimeForLeadershipTransfer() {
    return Duration.ZERO;
  }

  @Override
  default List<NodeStatus.QueueStatus> queues() {
    return List.of();
  }

  /** Releases the service's resources. Called after the member has been closed. */
  @Override
  void close();
}
