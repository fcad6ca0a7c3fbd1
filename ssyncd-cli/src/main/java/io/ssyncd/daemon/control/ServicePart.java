package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.JsonNode;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.StatusPart;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** What operators have of something that a node keeps beside its table, once it has started. */
public interface ServicePart extends StatusPart, AutoCloseable {
  /** By their names on the control socket. */
  Map<String, Verb> verbs();

  /** For Prometheus. */
  MultiCollector collector();

  /** What {@link #overview} is called in the status. */
  String field();

  /** How it stands; fit for everybody who sees the status page. */
  JsonNode overview();

  /** How much longer it can take for its sake to hand leadership on, or to end. */
  default Duration delay() {
    return Duration.ZERO;
  }

  @Override
  default List<NodeStatus.QueueStatus> queues() {
    return List.of();
  }

  /** After the node. */
  @Override
  void close();
}
