package io.ssyncd.testkit.release;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Lists the earlier releases whose recorded data is in the test resources, under {@code
 * released/NAME}, for compatibility tests.
 */
public final class EarlierReleases {
  /** The first release. It has no nftables maps, file sets or datasets. */
  public static final String FIRST = "fdf1d37";

  /** Names {@link #releasesSince120} in a {@code MethodSource}. */
  public static final String SINCE_1_2_0 =
      "io.ssyncd.testkit.release.EarlierReleases#releasesSince120";

  private EarlierReleases() {}

  /**
   * Returns the releases whose data was recorded by {@code scripts/record-baseline}, oldest first.
   */
  public static List<String> releasesWithRecordedTestData() {
    return Stream.concat(Stream.of("1.0.0"), releasesWithStickTablesAndMaps().stream()).toList();
  }

  /** Returns the releases since 1.1.0, which added stick tables and replicated maps. */
  public static List<String> releasesWithStickTablesAndMaps() {
    return Stream.concat(Stream.of("1.1.0"), releasesSince120().stream()).toList();
  }

  /**
   * Returns the releases since 1.2.0, which added overrides, shared directories, the cluster
   * identity, leases and the Ansible role.
   */
  public static List<String> releasesSince120() {
    return Stream.concat(Stream.of("1.2.0"), releasesSince130().stream()).toList();
  }

  /**
   * Returns the releases since 1.3.0, which added ACLs, the stick entries' clock, the vote on
   * cleared entries and {@code overrides wait}.
   */
  public static List<String> releasesSince130() {
    return List.of("1.3.0");
  }

  public static String latest() {
    List<String> releases = allVersions();
    return releases.get(releases.size() - 1);
  }

  /** Returns the features whose data is in the baseline of a release. */
  public static Set<OptionalReplicationFeature> recordedFeatures(String release) {
    Set<OptionalReplicationFeature> features = EnumSet.allOf(OptionalReplicationFeature.class);
    if (!releasesWithStickTablesAndMaps().contains(release)) {
      features.remove(OptionalReplicationFeature.STICK_TABLES);
    }
    if (!releasesSince120().contains(release)) {
      features.remove(OptionalReplicationFeature.OVERRIDES);
      features.remove(OptionalReplicationFeature.SHARED_DIRECTORY);
    }
    return features;
  }

  /** Returns all releases, oldest first. */
  public static List<String> allVersions() {
    return Stream.concat(Stream.of(FIRST), releasesWithRecordedTestData().stream()).toList();
  }
}
