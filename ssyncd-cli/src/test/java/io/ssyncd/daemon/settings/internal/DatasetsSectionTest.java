package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.daemon.SharedCertificates;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.SnapshotRetention;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests parsing and validation of the {@code data} configuration section. */
class DatasetsSectionTest {
  @TempDir static Path dir;

  @BeforeAll
  static void makeCertificates() throws IOException {
    SharedCertificates.copy("lb1", dir);
  }

  private static DatasetReplicationConfig read(String data) throws IOException, SettingsException {
    return read("certificate = DIR/lb1.crt, key = DIR/lb1.key, ca = DIR/ca.crt", data);
  }

  private static DatasetReplicationConfig read(String tls, String data)
      throws IOException, SettingsException {
    String text =
        """
        ssyncd {
          node = lb1, data-dir = /srv/own/log
          cluster { tls { %s }, members { lb1 { address = "127.0.0.1:7777" } } }
          files.sets.web.path = /srv/files/web
          data { %s }
        }
        """
            .formatted(tls, data);
    Path file = Files.writeString(dir.resolve("etc.conf"), text.replace("DIR", dir.toString()));
    return SettingsFile.read(file).data().orElseThrow();
  }

  @Test
  void omittedSettingsTakeTheirDefaultValues() throws Exception {
    String sets =
        """
        sets {
          www   { zfs = tank/www, copies = tank/ssyncd }
          certs { btrfs = /srv/certs, copies = /srv/.ssyncd }
        }
        """;
    String defaults =
        """
        port = 7778
        every = 1 m
        keep { seconds = 0, minutes = 10, hours = 24, days = 14 }
        away = 7 d
        min-free = 10 %
        limit = 50 MB/s
        streams = 2
        """;
    SnapshotRetention keep = new SnapshotRetention(0, 10, 24, 14);
    List<Dataset> both =
        List.of(
            new Dataset("www", Dataset.FileSystem.ZFS, "tank/www", "tank/ssyncd", List.of()),
            new Dataset(
                "certs", Dataset.FileSystem.BTRFS, "/srv/certs", "/srv/.ssyncd", List.of()));

    assertThat(read(defaults + sets))
        .isEqualTo(read(sets))
        .isEqualTo(
            new DatasetReplicationConfig(
                7778, Duration.ofMinutes(1), keep, Duration.ofDays(7), 10, 50_000_000, 2, both));
  }

  @Test
  void omittedRetentionPeriodsKeepTheirDefaults() throws Exception {
    DatasetReplicationConfig data = read("keep.hours = 4");
    assertThat(data.retention()).isEqualTo(new SnapshotRetention(0, 10, 4, 14));
  }

  @Test
  void bandwidthAndFreeSpaceLimitsCanBeDisabled() throws Exception {
    assertThat(read("limit = off").bytesPerSecond()).isZero();
    assertThat(read("min-free = 0").minFreePercent()).isZero();
  }

  @Test
  void datasetsMayShareOneReplicaLocation() throws Exception {
    String sets =
        """
        sets.a { zfs = t/www, copies = t/c }, sets.b { zfs = t/www2, copies = t/c }
        sets.c { btrfs = /srv/a, copies = /srv/c }, sets.d { btrfs = /srv/a2, copies = /srv/c/ }
        """;
    assertThat(read(sets).sets()).hasSize(4);
  }

  @Test
  void excludingPathFromReplicationAlsoExcludesItsSubdirectories() throws Exception {
    Dataset set =
        read("sets.a { zfs = t/a, copies = t/c, unreplicated = [var/cache/] }").sets().get(0);

    assertThat(set.isConfiguredAsUnreplicated("/srv/a", "/srv/a/var/cache")).isTrue();
    assertThat(set.isConfiguredAsUnreplicated("/srv/a", "/srv/a/var/cache/deep")).isTrue();
    assertThat(set.isConfiguredAsUnreplicated("/srv/a", "/srv/a/var/cache2")).isFalse();
  }

  @Test
  void datasetsRequireTls() {
    assertThatThrownBy(() -> read("enabled = false", "sets.a { zfs = t/a, copies = t/c }"))
        .hasMessageContaining(":5: ssyncd.data.sets requires TLS");
  }

  @Test
  void rejectsMoreThan16Datasets() {
    StringBuilder sets = new StringBuilder();
    for (int i = 0; i <= Dataset.MAX_DATASETS; i++) {
      sets.append("sets.s%d { zfs = t/s%d, copies = t/c }, ".formatted(i, i));
    }
    rejectsInvalidSettingWithFileLineAndKey(
        sets.toString(), "sets has more than the maximum of 16");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          port = 7777 | port is 7777, which is already this member's Raft port
          every = 900 ms | every must be between 1 s and
          streams = 9 | streams must be between 1 and 8
          min-free = 100 % | min-free must be between 0 % and 99 %
          min-free = 1 GB | min-free must be between 0 % and 99 %
          limit = 50 MB | limit must be off or
          limit = -5 MB/s | limit must be off or
          limit = 999 YB/s | limit must be off or
          limit = fast/s | limit must be off or
          keep.days = 31 | keep adds up to 65
          keep.weeks = 1 | keep.weeks is unknown
          sets."a.b" { zfs = t/a, copies = t/c } | sets."a.b" is not a valid dataset name
          sets.a { copies = t/c } | sets.a must set exactly one
          sets.a { zfs = t/a, btrfs = /srv/a, copies = t/c } | sets.a must set exactly one
          sets.a { zfs = t/a, copies = t/c, unreplicated = [/srv/a/b] } | sets.a.unreplicated must list paths relative
          sets.a { zfs = t/a, copies = t/c, unreplicated = ["../b"] } | sets.a.unreplicated must list paths relative
          sets.a { zfs = t/a } | sets.a.copies is missing
          sets.a { zfs = t/a, copies = t2/c } | sets.a.copies must be in the pool t
          sets.a { zfs = t, copies = t/c } | sets.a.zfs is the root of a pool
          sets.a { zfs = t/-r, copies = t/c } | sets.a.zfs must be POOL/DATASET
          sets.a { zfs = "t/a@b", copies = t/c } | sets.a.zfs must be POOL/DATASET
          sets.a { zfs = t/a, copies = t/c/ } | sets.a.copies must be POOL/DATASET
          sets.a { zfs = t/a, copies = t/a/c } | sets.a.copies overlaps with data.sets.a.zfs
          sets.a { zfs = t/c/a, copies = t/c } | sets.a.copies overlaps with data.sets.a.zfs
          sets { a { zfs = t/a, copies = t/c }, b { zfs = t/a/b, copies = t/c } } | sets.b.zfs overlaps
          sets { a { zfs = t/a, copies = t/c }, b { zfs = t/c/b, copies = t/c } } | sets.b.zfs overlaps
          sets.a { btrfs = srv/a, copies = /srv/c } | sets.a.btrfs must be an absolute path
          sets.a { btrfs = /srv/a, copies = c } | sets.a.copies must be an absolute path
          sets.a { btrfs = /srv/a, copies = /srv/a/c } | sets.a.copies overlaps with data.sets.a
          sets.a { btrfs = /srv/own, copies = /srv/c } | sets.a.btrfs overlaps with data-dir
          sets.a { btrfs = DIR, copies = /srv/c } | sets.a.btrfs must not contain
          sets.a { btrfs = /srv/files, copies = /srv/c } | sets.a.btrfs overlaps with the path of file set web
          sets { a { btrfs = /a, copies = /c }, b { btrfs = /a, copies = /c } } | sets.b.btrfs overlaps
          """)
  void rejectsInvalidSettingWithFileLineAndKey(String data, String why) {
    assertThatExceptionOfType(SettingsException.class)
        .isThrownBy(() -> read(data))
        .satisfies(
            refused ->
                assertThat(refused.problems())
                    .singleElement()
                    .asString()
                    .contains("etc.conf:5: ssyncd.data." + why));
  }
}
