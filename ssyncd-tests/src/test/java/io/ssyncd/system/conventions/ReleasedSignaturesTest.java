package io.ssyncd.system.conventions;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.storage.ReleasedDataArchive;
import io.ssyncd.testkit.release.EarlierReleases;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Programs written against a release still compile and link: every signature of the release is
 * unchanged, and no type requires its implementers to add a method. Additions are allowed.
 */
class ReleasedSignaturesTest {
  /** A package name as the manual writes it. */
  private static final Pattern PACKAGE = Pattern.compile("`(io\\.ssyncd\\.[a-z.]+)`");

  @ParameterizedTest
  @ValueSource(strings = {EarlierReleases.FIRST, "1.0.0", "1.1.0", "1.2.0"})
  void publicApiStaysCompatibleWithEachEarlierRelease(String release) throws Exception {
    SortedSet<String> released =
        new TreeSet<>(Files.readAllLines(ReleasedDataArchive.resource(release, "signatures.txt")));

    assertThat(released).isNotEmpty();
    assertThat(PublicSignatures.findBreakingChanges(released, PublicApi.signatures()))
        .as("changes that break programs written against %s", release)
        .isEmpty();
  }

  /** Otherwise the next release's baseline would freeze the internal interface. */
  @Test
  void internalInterfaceOfAPublicClassIsNotPromised() throws Exception {
    String endpoint = "io.ssyncd.sink.nft.NftEndpoint: ";

    assertThat(PublicApi.signatures())
        .filteredOn(line -> line.startsWith(endpoint))
        .contains(endpoint + "is io.ssyncd.node.Endpoint", endpoint + "void close()")
        .noneMatch(line -> line.matches(".*(node\\.peer|respond|queuePendingChanges).*"));
  }

  @Test
  void manualListsExactlyThePublicApiPackages() throws Exception {
    SortedSet<String> packages = new TreeSet<>();
    for (String name : PublicApi.libraryClasses()) {
      packages.add(name.substring(0, name.lastIndexOf('.')));
    }
    SortedSet<String> named = new TreeSet<>();
    for (String line : Files.readAllLines(Path.of("../docs/library.md"))) {
      if (line.startsWith("|")) {
        PACKAGE.matcher(line).results().forEach(found -> named.add(found.group(1)));
      }
    }
    assertThat(named).isEqualTo(packages);
  }
}
