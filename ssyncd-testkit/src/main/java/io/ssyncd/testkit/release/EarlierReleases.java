package io.ssyncd.testkit.release;

import java.util.List;
import java.util.stream.Stream;

/**
 * Lists the earlier releases whose recorded data is in the test resources, under {@code
 * released/NAME}, for compatibility tests.
 */
public final class EarlierReleases {
  /** The first release. It has no nftables maps, file sets or datasets. */
  public static final String FIRST = "fdf1d37";

  private EarlierReleases() {}

  /**
   * Returns the releases whose data was recorded by {@code scripts/record-baseline}, oldest first.
   */
  public static List<String> releasesWithRecordedTestData() {
    return List.of("1.0.0");
  }

  /** Returns all releases, oldest first. */
  public static List<String> allVersions() {
    return Stream.concat(Stream.of(FIRST), releasesWithRecordedTestData().stream()).toList();
  }
}
