package io.ssyncd.daemon.data;

import com.fasterxml.jackson.databind.JsonNode;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.ssyncd.daemon.control.ServicePart;
import io.ssyncd.daemon.control.Verb;
import io.ssyncd.daemon.metrics.DataCollector;
import io.ssyncd.data.Datasets;
import io.ssyncd.node.Warning;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** Provides the daemon's control commands, metrics, status and warnings for datasets. */
final class DataPart implements ServicePart {
  /**
   * Allows one minute for the successor's replica to catch up before leadership moves, and one
   * minute for the dataset to become writable on the successor.
   */
  private static final Duration DELAY = Duration.ofMinutes(2);

  private final Datasets sets;
  private final boolean any;

  /**
   * @param sets the datasets, which must not be queried before the node has started and are closed
   *     with this object
   * @param any whether at least one dataset is configured
   */
  DataPart(Datasets sets, boolean any) {
    this.sets = sets;
    this.any = any;
  }

  @Override
  public Map<String, Verb> verbs() {
    return new DataVerbs(sets).all();
  }

  @Override
  public MultiCollector collector() {
    return new DataCollector(sets::status);
  }

  @Override
  public String field() {
    return "data";
  }

  @Override
  public JsonNode overview() {
    return DataJson.sets(sets.status());
  }

  @Override
  public Duration delay() {
    return any ? DELAY : Duration.ZERO;
  }

  @Override
  public List<Warning> warnings() {
    return sets.warnings();
  }

  @Override
  public void close() {
    sets.close();
  }
}
