package io.ssyncd.testkit.release;

import java.util.List;
import java.util.stream.Stream;

/** The releases that have a baseline in the test resources, under {@code released/NAME}. */
public final class Releases {
  /** The first release. It has no nftables maps, file sets or datasets. */
  public static final String FIRST = "fdf1d37";

  private Releases() {}

  /** The releases whose baseline {@code scripts/record-baseline} wrote, oldest first. */
  public static List<String> recorded() {
    return List.of("1.0.0");
  }

  /** All releases, oldest first. */
  public static List<String> all() {
    return Stream.concat(Stream.of(FIRST), recorded().stream()).toList();
  }
}
