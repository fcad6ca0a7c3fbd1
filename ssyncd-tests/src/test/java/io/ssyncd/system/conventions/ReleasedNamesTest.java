package io.ssyncd.system.conventions;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.storage.ReleasedDataArchive;
import io.ssyncd.testkit.release.UpgradeSteps;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Scripts and alert rules still find the names that a release documented. Additions are allowed. A
 * name may go if the upgrade steps name it.
 */
class ReleasedNamesTest {
  @Test
  void keepsTheNamesOf130ExceptThoseThatTheUpgradeStepsName() throws Exception {
    List<String> released = Files.readAllLines(ReleasedDataArchive.resource("1.3.0", "names.txt"));
    Set<String> current = DocumentedNames.read(Path.of("../docs/reference"));

    var removed = UpgradeSteps.read().names();
    assertThat(released)
        .isNotEmpty()
        .filteredOn(name -> !current.contains(name))
        .filteredOn(name -> !removed.contains(name.substring(name.lastIndexOf(' ') + 1)))
        .as("names of 1.3.0 that neither docs/reference nor the upgrade steps list")
        .isEmpty();
  }
}
