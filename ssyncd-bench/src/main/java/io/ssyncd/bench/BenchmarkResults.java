package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Collects named measurements over several benchmark rounds, and reports each median together with
 * the individual values.
 */
final class BenchmarkResults {
  private final Map<String, List<Double>> values = new LinkedHashMap<>();

  void add(String name, double value) {
    values.computeIfAbsent(name, unused -> new ArrayList<>()).add(value);
    System.err.println("bench:   " + name + " " + roundForReport(value));
  }

  List<String> names() {
    return List.copyOf(values.keySet());
  }

  /** Returns the median of the named measurement, or NaN if it has no values. */
  double median(String measurementName) {
    List<Double> sorted =
        values.getOrDefault(measurementName, List.of()).stream().sorted().toList();
    int middle = sorted.size() / 2;
    if (sorted.isEmpty()) {
      return Double.NaN;
    }
    return sorted.size() % 2 == 1
        ? sorted.get(middle)
        : (sorted.get(middle - 1) + sorted.get(middle)) / 2;
  }

  /** Returns the mean of the named measurement, or NaN if it has no values. */
  double mean(String measurementName) {
    return values.getOrDefault(measurementName, List.of()).stream()
        .mapToDouble(Double::doubleValue)
        .average()
        .orElse(Double.NaN);
  }

  void writeMeans(ObjectNode to) {
    values.keySet().forEach(name -> to.put(name, roundForReport(mean(name))));
  }

  /**
   * Writes the median of each measurement to the JSON object, and the individual values to the
   * object's {@code rounds} field.
   */
  void writeToJson(ObjectNode to) {
    values.keySet().forEach(name -> to.put(name, roundForReport(median(name))));
    ObjectNode rounds = to.putObject("rounds");
    values.forEach(
        (name, all) -> {
          ArrayNode each = rounds.putArray(name);
          all.forEach(value -> each.add(roundForReport(value)));
        });
  }

  /**
   * Divides the median of one measurement by the median of another, and writes the result to the
   * JSON object, rounded to two decimals. Writes nothing if either measurement is missing.
   *
   * @param ratioName the name of the JSON field to write
   */
  void writeRatio(
      ObjectNode to, String ratioName, String numeratorMeasurement, String denominatorMeasurement) {
    double ratio = median(numeratorMeasurement) / median(denominatorMeasurement);
    if (!Double.isNaN(ratio)) {
      to.put(ratioName, Math.round(ratio * 100) / 100.0);
    }
  }

  static double roundForReport(double value) {
    return value >= 1000 ? Math.round(value) : Math.round(value * 1000) / 1000.0;
  }
}
