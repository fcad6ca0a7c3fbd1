/**
 * Tests compatibility with earlier releases: the rolling upgrade drill, and the recorder of the
 * data that a release stores. Both use only the documented interfaces of the daemon and the
 * library. Start with {@link UpgradeDrill}.
 *
 * <p>The data recorded from a release is called its baseline, and is in each module's {@code
 * src/test/resources/released/VERSION}. Without root, {@code ReleasedClusterTest} and {@code
 * ReleasedDirectoryTest} are skipped. To record the baseline of a release:
 *
 * <ol>
 *   <li>Add the version and its commit to {@code scripts/build-release}, and make that version the
 *       default in {@code scripts/upgrade-drill}. List the drill from the previous release in the
 *       area {@code compatibility} of {@code build/test-areas.conf}, and update {@code
 *       last-release} there.
 *   <li>Copy the previous release's {@code *.conf} files to {@code
 *       ssyncd-cli/src/test/resources/released/VERSION} and add the new keys.
 *   <li>If the release stores or sends a new format, add that format to {@code
 *       UpgradeTestDataRecorder}, {@code StoredMapRecorder}, {@code DirectoryRecorder}, {@code
 *       WireSamples} or another recorder that {@code scripts/record-baseline} runs. If its HAProxy
 *       guide has changed, add the example files to this module's resources for {@link
 *       StickTableRecordStore}.
 *   <li>As root, run {@code scripts/record-baseline VERSION}. The script builds the release and
 *       records the baseline with that build.
 *   <li>Add the version to {@link EarlierReleases#releasesSince130} and {@code
 *       ReleasedBytesTest.releases()}. {@code ReleasedSettingsTest} then lists any key that the
 *       files of step 2 lack.
 * </ol>
 */
@NullMarked
package io.ssyncd.testkit.release;

import org.jspecify.annotations.NullMarked;
