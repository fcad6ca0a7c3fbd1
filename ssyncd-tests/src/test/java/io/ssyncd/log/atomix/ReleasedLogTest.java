package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.files.FileSetControlAndMonitoring;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.data.DatasetApplicationLifecycle;
import io.ssyncd.data.cluster.DatasetClusterService;
import io.ssyncd.data.disk.DatasetDriverFactory;
import io.ssyncd.data.stream.DataPort;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.ClusterService;
import io.ssyncd.session.Kind;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.system.RecordLines;
import io.ssyncd.system.storage.ReleasedDataArchive;
import io.ssyncd.table.state.SavedTableReader;
import io.ssyncd.table.state.SessionTable;
import io.ssyncd.table.state.StateBackup;
import io.ssyncd.testkit.release.EarlierReleases;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Decodes the snapshots, logs and exported snapshot files that each release stored, without
 * starting daemons. The state digest covers all records, the file set's versions and the dataset's
 * catalogue. {@code ReleasedClusterTest} starts daemons on the same data, and also compares the
 * fields of overrides.
 */
@Tag("compatibility")
@Tag("short")
class ReleasedLogTest {
  private static final Map<String, ReleasedDataArchive> RELEASES = new HashMap<>();

  @TempDir static Path dir;

  @BeforeAll
  static void unpack() throws IOException {
    for (String release : EarlierReleases.allVersions()) {
      RELEASES.put(release, ReleasedDataArchive.unpack(release, dir));
    }
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#allVersions")
  void replayingSnapshotAndLogOfEarlierReleaseYieldsTheRecordedState(String release)
      throws Exception {
    ReleasedDataArchive released = RELEASES.get(release);
    JsonNode expected = released.expected();
    assertThat(released.members()).hasSize(3);
    for (Path member : released.members()) {
      Settings settings = settings(member);
      SessionTable table = emptyTable(settings);
      StoredLog log = new StoredLog(settings.node().log());

      log.readSnapshot(table);
      assertThat(table.counts()).as("records in the snapshot of %s", member).isNotEmpty();
      // The expected digest may not be the last one, because the members that stopped later elected
      // another leader.
      assertThat(log.replay(table))
          .as("digests while replaying the log of %s", member)
          .contains(expected.required("digest").asText());
      assertThat(counts(table)).isEqualTo(expected.required("sessions"));
      if (!release.equals(EarlierReleases.FIRST)) {
        assertThat(table.counts().keySet())
            .filteredOn(scope -> !scope.kind().isOverride())
            .flatMap(table::records)
            .map(RecordLines::of)
            .containsExactlyInAnyOrderElementsOf(RecordLines.ofItems(expected.required("records")));
      }
    }
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesWithRecordedTestData")
  void readsExpectedRecordsFromSnapshotFileOfEarlierRelease(String release) throws IOException {
    ReleasedDataArchive released = RELEASES.get(release);
    assertThat(savedRecords(released))
        .filteredOn(record -> !record.key().kind().isOverride())
        .map(RecordLines::of)
        .containsExactlyInAnyOrderElementsOf(
            RecordLines.ofItems(released.expected().required("savedRecords")));
  }

  /**
   * No record list was saved for the first release, so this test checks counts. The reader verifies
   * the digest stored in the file.
   */
  @Test
  void readsAllRecordsFromSnapshotFileSavedByTheFirstRelease() throws IOException {
    List<Kind> kinds =
        savedRecords(RELEASES.get(EarlierReleases.FIRST)).stream()
            .map(record -> record.key().kind())
            .toList();
    assertThat(kinds).filteredOn(Kind.HTTP::equals).hasSize(700);
    assertThat(kinds).filteredOn(Kind.RECENT::equals).hasSize(51);
  }

  /** A new cluster starts from this snapshot of the backup. */
  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#allVersions")
  void convertsTheBackupOfEarlierReleaseToASnapshot(String release) throws Exception {
    ReleasedDataArchive released = RELEASES.get(release);
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    try (InputStream file = Files.newInputStream(released.savedTable())) {
      StateBackup.convertToSnapshot(new SavedTableReader(file), snapshot);
    }
    SessionTable table = emptyTable(settings(released.members().get(0)));
    table.readSnapshot(new ByteArrayInputStream(snapshot.toByteArray()));

    assertThat(table.counts().keySet().stream().flatMap(scope -> table.records(scope).stream()))
        .isNotEmpty()
        .containsExactlyInAnyOrderElementsOf(savedRecords(released));
  }

  private static List<SessionRecord> savedRecords(ReleasedDataArchive released) throws IOException {
    List<SessionRecord> records = new ArrayList<>();
    try (InputStream file = Files.newInputStream(released.savedTable())) {
      SavedTableReader reader = new SavedTableReader(file);
      for (List<SessionRecord> part = reader.next(); !part.isEmpty(); part = reader.next()) {
        records.addAll(part);
      }
    }
    return records;
  }

  private static Settings settings(Path dataDirectory) throws Exception {
    return SettingsFile.parse(
        """
        ssyncd {
          node = a
          data-dir = "%s"
          cluster.members.a.address = "127.0.0.1:7777"
          data {}
        }
        """
            .formatted(dataDirectory),
        "test");
  }

  /**
   * Creates an empty state machine. Its file set and dataset services have no sets configured, so
   * applying entries touches no disk.
   */
  private static SessionTable emptyTable(Settings settings) {
    ClusterService files = FileSetControlAndMonitoring.createService(settings, List.of());
    ClusterService data =
        new DatasetClusterService(
            settings.data().orElseThrow(),
            settings.node().log(),
            new DataPort(settings.dataPort(), settings.node().log()),
            DatasetDriverFactory::create,
            new NoWriters());
    SessionTable table = new SessionTable(Map.of(files.code(), files, data.code(), data));
    data.start(linkTo(table));
    return table;
  }

  /**
   * Returns a stub link that provides only the replicated state, from which the dataset catalogue
   * reads the current epoch.
   */
  private static ClusterLink linkTo(SessionTable table) {
    return (ClusterLink)
        Proxy.newProxyInstance(
            ClusterLink.class.getClassLoader(),
            new Class<?>[] {ClusterLink.class},
            (proxy, method, arguments) -> {
              assertThat(method.getName()).as("method called without a node").isEqualTo("table");
              return table;
            });
  }

  /** Returns the record counts in the JSON format of {@code ssyncdctl status}. */
  private static JsonNode counts(SessionTable table) {
    ObjectNode counts = JsonNodeFactory.instance.objectNode();
    table
        .counts()
        .forEach(
            (scope, count) ->
                counts.withObjectProperty(scope.kind().word()).put(scope.name(), count));
    return counts;
  }

  private static final class NoWriters implements DatasetApplicationLifecycle {
    @Override
    public boolean haveApplicationsStopped() {
      return true;
    }

    @Override
    public void onDatasetBecameWritable(String set) {
      throw new AssertionError("dataset " + set + " went live without a running node");
    }
  }
}
