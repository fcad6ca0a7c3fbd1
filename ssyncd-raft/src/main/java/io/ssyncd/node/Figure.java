package io.ssyncd.node;

/**
 * A metric ("figure") about one local Pound farm, about HAProxy, or about the kernel's tables or
 * maps. It is shown in {@code status} and exported to Prometheus.
 *
 * @param name the Prometheus name without a prefix, such as {@code jiffies_error_seconds}
 * @param help a sentence that describes the metric
 * @param counter true for a counter that increases from process start, false for a gauge
 * @param value the current value
 */
public record Figure(String name, String help, boolean counter, double value) {
  /** Creates a metric whose value can rise and fall. */
  public static Figure gauge(String name, String help, double value) {
    return new Figure(name, help, false, value);
  }

  /** Creates a metric whose value only increases. */
  public static Figure counter(String name, String help, double value) {
    return new Figure(name, help, true, value);
  }
}
