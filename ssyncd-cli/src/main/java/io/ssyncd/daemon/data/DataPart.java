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

/** The datasets of a daemon, as its operators see them. */
final class DataPart implements ServicePart {
  /** A minute for the heir's copy before leadership moves, and one until it is live there. */
  private static final Duration DELAY = Duration.ofMinutes(2);

  private final Datasets sets;
  private final boolean any;

  /**
   * Of these, which nobody asks before the node has started; closes them.
   *
   * @param any whether a set is declared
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
