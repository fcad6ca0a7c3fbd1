package io.ssyncd.cli.response;

import java.util.List;

/** The condition of one server on all balancers. */
public record OverridesWaitResponse(
    int version,
    boolean reached,
    String backend,
    String server,
    String address,
    List<Balancer> balancers) {
  /**
   * @param result {@code reached}, {@code pending}, {@code unknown} or {@code skipped}
   */
  public record Balancer(String name, String result, String text) {}

  public List<Balancer> balancersWith(String... results) {
    return balancers.stream().filter(each -> List.of(results).contains(each.result())).toList();
  }
}
