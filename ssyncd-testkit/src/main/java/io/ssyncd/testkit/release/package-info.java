/**
 * Tests compatibility with earlier releases: the rolling upgrade drill, and the recorder of the
 * data that a release stores. Both use only the documented interfaces of the daemon and the
 * library. Start with {@link UpgradeDrill}.
 *
 * <p>The data recorded from a release is called its baseline, and is in each module's {@code
 * src/test/resources/released/VERSION}. Without root, {@code ReleasedClusterTest} is skipped. To
 * record the baseline of a release:
 *
 * <ol>
 *   <li>Add the version and its commit to {@code scripts/build-release}, and make that version the
 *       default in {@code scripts/upgrade-drill}. In {@code run-tests}, move the drill from the
 *       previous release into a share, and add it to the tier {@code all}.
 *   <li>Copy the previous release's {@code *.conf} files to {@code
 *       ssyncd-cli/src/test/resources/released/VERSION} and add the new keys.
 *   <li>If the release stores or sends a new format, add that format to {@code
 *       UpgradeTestDataRecorder}, {@code StoredMapRecorder} and {@code WireSamples}.
 *   <li>As root, run {@code scripts/record-baseline VERSION}. The script builds the release and
 *       records the baseline with that build.
 *   <li>Add the version to {@link EarlierReleases#releasesWithStickTablesAndMaps} and {@code
 *       ReleasedBytesTest.releases()}. {@code ReleasedSettingsTest} then lists any key that the
 *       files of step 2 lack.
 * </ol>
 */
@NullMarked
package io.ssyncd.testkit.release;

import org.jspecify.annotations.NullMarked;
