package io.ssyncd.system.conventions;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.storage.ReleasedDataArchive;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Scripts and alert rules still find the names that a release documented. Additions are allowed.
 */
class ReleasedNamesTest {
  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesWithStickTablesAndMaps")
  void keepsWarningCodesMetricsAndJsonFieldsOfEarlierReleases(String release) throws Exception {
    List<String> released = Files.readAllLines(ReleasedDataArchive.resource(release, "names.txt"));
    Set<String> current = DocumentedNames.read(Path.of("../docs/reference"));

    assertThat(released)
        .isNotEmpty()
        .filteredOn(name -> !current.contains(name))
        .as("names of %s that docs/reference no longer lists", release)
        .isEmpty();
  }
}
