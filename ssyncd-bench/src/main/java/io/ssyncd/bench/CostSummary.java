package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * Puts each of ssyncd's figures in the {@link CostBenchmark} beside those of the other products. A
 * field such as {@code toEtcd} is ssyncd's figure divided by that product's. Figures that were not
 * measured are omitted.
 */
final class CostSummary {
  static final String SSYNCD = "ssyncd";
  static final String BASELINE = "baseline";
  static final String ETCD = "etcd";
  static final String PEERS = "peers";

  private final BenchmarkResults results;
  private final ObjectNode medians;
  private final ObjectNode means;

  CostSummary(BenchmarkResults results, ObjectNode out) {
    this.results = results;
    medians = out.putObject("summary");
    means = out.putObject("summaryOfMeans");
  }

  /** Adds a finished phase to the JSON document, and prints it to standard error. */
  void report(String phase) {
    for (String name : results.names()) {
      if (name.startsWith(SSYNCD + "." + phase + ".")) {
        String field = name.substring(SSYNCD.length() + 1);
        System.err.println("bench: median " + field + " " + row(field, results::median, medians));
        System.err.println("bench: mean   " + field + " " + row(field, results::mean, means));
      }
    }
  }

  private static ObjectNode row(String field, ToDoubleFunction<String> statistic, ObjectNode to) {
    ObjectNode row = to.putObject(field);
    double own = statistic.applyAsDouble(SSYNCD + "." + field);
    put(row, SSYNCD, own);
    for (String product : List.of(BASELINE, ETCD, PEERS)) {
      double other = statistic.applyAsDouble(product + "." + field);
      put(row, product, other);
      put(row, "to" + Character.toUpperCase(product.charAt(0)) + product.substring(1), own / other);
    }
    return row;
  }

  private static void put(ObjectNode to, String name, double value) {
    if (Double.isFinite(value)) {
      to.put(name, BenchmarkResults.roundForReport(value));
    }
  }
}
