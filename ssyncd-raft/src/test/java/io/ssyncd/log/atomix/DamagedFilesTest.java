package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.log.Durability;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.RecordingListener;
import io.ssyncd.log.RecordingMachine;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.disk.SegmentFiles;
import io.ssyncd.log.atomix.storage.RaftConfigurationFile;
import io.ssyncd.session.RandomRecords;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Damages each file of a stopped member in turn. The member must either start with all its entries,
 * or refuse to start with a message that names the file and the fix. Plain Atomix accepts an empty
 * or truncated log, or throws an exception that names no file.
 */
@Tag("raft")
class DamagedFilesTest {
  private static final int ENTRIES = 30;

  @TempDir Path directory;
  private Path pristine;
  private LogConfig config;

  /** Creates the data directory of a single member, with a snapshot and later log entries. */
  @BeforeEach
  void createPristineDataDirectory() throws Exception {
    LogConfig shape = new LogCluster(directory, 1, unused -> null, unused -> {}).config("m1");
    pristine = directory.resolve("pristine");
    config = withDirectory(shape, pristine);
    try (AtomixLog log = new AtomixLog(config, AtomixLogTest.SMALL)) {
      log.start(new RecordingMachine(), new RecordingListener());
      byte[] large = new byte[100_000];
      for (int i = 0; i < ENTRIES; i++) {
        log.propose(large).get(20, TimeUnit.SECONDS);
        if (i == ENTRIES / 2) {
          log.snapshot().get(20, TimeUnit.SECONDS);
        }
      }
    }
    assertThat(names(pristine))
        .contains("votes", "acknowledged", "ssyncd.meta", "ssyncd.conf")
        .anyMatch(name -> name.endsWith(".snapshot"))
        .filteredOn(name -> name.endsWith(".log"))
        .hasSizeGreaterThan(1)
        .doesNotContain("ssyncd-1.log");
  }

  private static LogConfig withDirectory(LogConfig config, Path dataDirectory) {
    return new LogConfig(
            config.member(),
            dataDirectory,
            config.cluster(),
            config.members(),
            Duration.ofMillis(
                100), // Short timeouts are safe because the cluster has only one member.
            Duration.ofMillis(20),
            Durability.FSYNC)
        .withPlainText();
  }

  private static List<String> names(Path dataDirectory) throws IOException {
    try (var files = Files.list(dataDirectory)) {
      return files.map(file -> file.getFileName().toString()).sorted().toList();
    }
  }

  private interface Damage {
    byte[] apply(byte[] content, Random random);
  }

  private static byte[] flipRandomBit(byte[] content, Random random, int within) {
    byte[] flipped = content.clone();
    flipped[random.nextInt(Math.min(within, content.length))] ^= (byte) (1 << random.nextInt(8));
    return flipped;
  }

  private static byte[] randomBytes(byte[] content, Random random) {
    byte[] noise = new byte[Math.min(content.length, 100_000)];
    random.nextBytes(noise);
    return noise;
  }

  private Path copy(int number) throws IOException {
    Path copy = Files.createDirectory(directory.resolve("copy" + number));
    try (DirectoryStream<Path> files = Files.newDirectoryStream(pristine)) {
      for (Path file : files) {
        Files.copy(file, copy.resolve(file.getFileName()));
      }
    }
    return copy;
  }

  /**
   * Starts a member on the directory. Returns true if the start is refused, or false if all entries
   * are recovered.
   */
  private boolean isStartRefused(Path dataDirectory, String file) throws Exception {
    RecordingMachine machine = new RecordingMachine();
    RecordingListener listener = new RecordingListener();
    AtomixLog log = new AtomixLog(withDirectory(config, dataDirectory), AtomixLogTest.SMALL);
    try {
      log.start(machine, listener);
      Awaitility.await()
          .atMost(LogCluster.TIMEOUT)
          .until(() -> machine.size() == ENTRIES || listener.haltReason() != null);
      assertThat(listener.haltReason()).isNull();
      return false;
    } catch (LogRefusedException e) {
      assertThat(e.getMessage()).contains(dataDirectory.toString()).contains("mv " + dataDirectory);
      assertThat(e.getMessage()).contains(file);
      return true;
    } finally {
      log.abort();
    }
  }

  @Test
  void damagedFileNeverCausesSilentLossOfEntries() throws Exception {
    long seed = RandomRecords.seedOfThisRun();
    Random random = new Random(seed);
    List<Damage> damages =
        List.of(
            (content, r) -> new byte[0],
            (content, r) -> Arrays.copyOf(content, r.nextInt(content.length)),
            (content, r) -> new byte[content.length],
            DamagedFilesTest::randomBytes);
    int number = 0;
    for (String file : names(pristine)) {

      for (Damage damage : damages) {
        Path dataDirectory = copy(number++);
        Path target = dataDirectory.resolve(file);
        Files.write(target, damage.apply(Files.readAllBytes(target), random));
        boolean refused = isStartRefused(dataDirectory, file);
        // Truncation may be harmless, because it may remove only unused bytes.
        assertThat(refused || damage == damages.get(1) || !file.matches("votes"))
            .as("seed %d, %s, damage %d", seed, file, damages.indexOf(damage))
            .isTrue();
      }
    }
  }

  @Test
  void flippedBitIsDetectedOrHarmless() throws Exception {
    long seed = RandomRecords.seedOfThisRun();
    Random random = new Random(seed);
    int number = 0;
    for (String file : names(pristine)) {

      for (int within : new int[] {20, 20, 64, 50_000}) {
        Path dataDirectory = copy(number++);
        Path target = dataDirectory.resolve(file);
        Files.write(target, flipRandomBit(Files.readAllBytes(target), random, within));
        boolean unused = isStartRefused(dataDirectory, file);
      }
    }
  }

  @Test
  void namesEachDamagedFileOfTheMembership() throws Exception {
    int number = 0;
    for (String file : List.of("members", "cluster-id", "owed", "rejected-by")) {
      Path dataDirectory = copy(number++);
      Path target = dataDirectory.resolve(file);
      if (Files.notExists(target)) {
        new ChecksummedFile(dataDirectory, file, 16).write(new byte[16]);
      }
      byte[] intact = Files.readAllBytes(target);
      byte[] flipped = intact.clone();
      flipped[intact.length - 1] ^= 1;
      for (byte[] damaged :
          List.of(flipped, new byte[0], Arrays.copyOf(intact, 4), Arrays.copyOf(intact, 9))) {
        Files.write(target, damaged);
        assertThat(isStartRefused(dataDirectory, target.toString())).as(file).isTrue();
      }
    }
  }

  @Test
  void refusesToStartWhenRequiredFileIsMissing() throws Exception {
    int number = 0;
    for (String file : names(pristine)) {
      // Skip recoverable files: the vote and acknowledgement ledgers duplicate the .meta file, and
      // the log and snapshot contain the membership. Without its identity, the log looks like that
      // of an older release, and the other members reject it. A leader sends the commit index
      // again.
      if (file.matches(".*\\.lock|first-start-checked")
          || file.matches(".*meta|.*conf|configuration|members|committed|cluster-id|progress")) {
        continue;
      }
      Path dataDirectory = copy(number++);
      Files.delete(dataDirectory.resolve(file));
      assertThat(isStartRefused(dataDirectory, file.startsWith("ssyncd-") ? "" : file))
          .as(file)
          .isTrue();
    }
  }

  /**
   * A flipped bit in a member's name, address or type leaves the file well-formed, so only a
   * checksum detects it.
   */
  @Test
  void repairsCorruptMembershipFileFromChecksummedCopy() throws Exception {
    byte[] right = Files.readAllBytes(pristine.resolve("ssyncd.conf"));
    int used = 5 + ByteBuffer.wrap(right).getInt(1);
    Random random = new Random(RandomRecords.seedOfThisRun());
    for (int number = 0; number < 8; number++) {
      Path dataDirectory = copy(number);
      byte[] wrong = flipRandomBit(right, random, used);
      Files.write(dataDirectory.resolve("ssyncd.conf"), wrong);
      RaftConfigurationFile.verifyAndRepair(dataDirectory);
      assertThat(Arrays.copyOf(Files.readAllBytes(dataDirectory.resolve("ssyncd.conf")), used))
          .isEqualTo(Arrays.copyOf(right, used));
    }
  }

  @Test
  void createsMissingBackupOfMembershipFileOnStart() throws Exception {
    Path dataDirectory = copy(0);
    byte[] copy = Files.readAllBytes(dataDirectory.resolve("configuration"));
    Files.delete(dataDirectory.resolve("configuration"));
    assertThat(isStartRefused(dataDirectory, "configuration")).isFalse();
    assertThat(dataDirectory.resolve("configuration")).hasBinaryContent(copy);
  }

  /** Regression test: the exception neither said that the start was refused nor suggested a fix. */
  @Test
  void refusesToStartWhenMembershipBackupCannotBeWritten() throws Exception {
    Path dataDirectory = copy(0);
    Files.delete(dataDirectory.resolve("configuration"));
    Files.createDirectory(dataDirectory.resolve("configuration.new"));
    assertThatExceptionOfType(LogRefusedException.class)
        .isThrownBy(() -> RaftConfigurationFile.verifyAndRepair(dataDirectory))
        .withMessageContaining(dataDirectory.resolve("configuration") + " cannot be written");
  }

  @Test
  void refusesToStartWhenBothMembershipFilesAreDamaged() throws Exception {
    Path dataDirectory = copy(0);
    Files.write(dataDirectory.resolve("configuration"), new byte[9]);
    Files.write(dataDirectory.resolve("ssyncd.conf"), new byte[9]);
    assertThat(isStartRefused(dataDirectory, "ssyncd.conf")).isTrue();
  }

  /**
   * The log was never compacted, so it still contains every entry that the damaged snapshot
   * covered.
   */
  @Test
  void ignoresDamagedSnapshotIfLogHasAllEntries() throws Exception {
    Path dataDirectory = directory.resolve("short");
    try (AtomixLog log = new AtomixLog(withDirectory(config, dataDirectory), AtomixLogTest.SMALL)) {
      log.start(new RecordingMachine(), new RecordingListener());
      for (int i = 0; i < ENTRIES; i++) {
        log.propose(new byte[] {'x'}).get(20, TimeUnit.SECONDS);
      }
      log.snapshot().get(20, TimeUnit.SECONDS);
    }
    List<String> snapshots =
        names(dataDirectory).stream().filter(name -> name.endsWith(".snapshot")).toList();
    assertThat(snapshots).hasSize(1);
    Path snapshot = dataDirectory.resolve(snapshots.get(0));
    byte[] content = Files.readAllBytes(snapshot);
    content[300] ^= 1;
    Files.write(snapshot, content);
    assertThat(isStartRefused(dataDirectory, snapshots.get(0))).isFalse();
    // The member has already written a new snapshot with the same index.
    if (Files.exists(snapshot)) {
      assertThat(Files.readAllBytes(snapshot)).isNotEqualTo(content);
    } else {
      assertThat(dataDirectory.resolve(snapshots.get(0) + ".damaged")).hasBinaryContent(content);
    }
  }

  /** A power loss just after a log segment is created leaves a file that contains only zeros. */
  @ParameterizedTest
  @ValueSource(ints = {0, 10, AtomixTuning.MIN_SEGMENT_BYTES})
  void deletesZeroFilledLogSegmentOnStart(int bytes) throws Exception {
    Path dataDirectory = copy(0);
    Files.write(dataDirectory.resolve("ssyncd-9.log"), new byte[bytes]);
    assertThat(isStartRefused(dataDirectory, "")).isFalse();
    assertThat(dataDirectory.resolve("ssyncd-9.log")).doesNotExist();
  }

  /** A start briefly shortens the newest segment, and may be killed at that moment. */
  @Test
  void restoresTheSizeOfASegmentThatLacksOnlyUnusedPages() throws Exception {
    Path segment = SegmentFiles.list(copy(0), "ssyncd").lastEntry().getValue();
    byte[] content = Files.readAllBytes(segment);
    ByteBuffer entries = ByteBuffer.wrap(content).position(64);
    for (int length = entries.getInt(); length > 0; length = entries.getInt()) {
      entries.position(entries.position() + Integer.BYTES + length);
    }
    Files.write(segment, Arrays.copyOf(content, entries.position() + Integer.BYTES));

    assertThat(isStartRefused(segment.getParent(), "")).isFalse();
    assertThat(segment).hasSize(content.length);
  }

  @Test
  void ignoresATermThatNoChecksumConfirms() throws Exception {
    Path meta = copy(0).resolve("ssyncd.meta");
    byte[] content = Files.readAllBytes(meta);
    long term = ByteBuffer.wrap(content).getLong();
    content[3] ^= 1;
    Files.write(meta, content);

    assertThat(isStartRefused(meta.getParent(), "")).isFalse();
    assertThat(ByteBuffer.wrap(Files.readAllBytes(meta)).getLong()).isBetween(term, term + 10);
  }

  @Test
  void dropsADamagedSegmentThatTheSnapshotCovers() throws Exception {
    Path segment = Files.write(copy(0).resolve("ssyncd-1.log"), new byte[100]);

    assertThat(isStartRefused(segment.getParent(), "")).isFalse();
    assertThat(segment).doesNotExist();
  }
}
