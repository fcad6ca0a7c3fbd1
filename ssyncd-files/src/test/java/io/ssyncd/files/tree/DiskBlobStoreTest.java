package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.files.BlobStore;
import io.ssyncd.files.Hash;
import io.ssyncd.log.file.OwnFiles;
import java.io.ByteArrayInputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DiskBlobStoreTest {
  private static final byte[] KEY = "a private key".getBytes(StandardCharsets.UTF_8);
  private static final Hash HASH = Hash.of(KEY);

  @TempDir Path dir;
  private DiskBlobStore blobs;

  @BeforeEach
  void setUp() throws Exception {
    blobs = new DiskBlobStore(dir.resolve("blobs"), 0);
  }

  private List<Path> files() {
    return Arrays.stream(dir.resolve("blobs").toFile().listFiles()).map(File::toPath).toList();
  }

  /** Asserts that the blob directory contains exactly one file, and returns that file. */
  private Path onlyFile() {
    assertThat(files()).hasSize(1);
    return files().get(0);
  }

  private void restart() {
    blobs = new DiskBlobStore(dir.resolve("blobs"), 0);
  }

  private List<Hash> putBatch(List<byte[]> all) throws IOException {
    try (BlobStore.BlobBatch batch = blobs.newBatch()) {
      for (byte[] each : all) {
        batch.put(Hash.of(each), new ByteArrayInputStream(each));
      }
    }
    return all.stream().map(Hash::of).toList();
  }

  private void put() throws IOException {
    blobs.put(HASH, new ByteArrayInputStream(KEY));
  }

  @Test
  void storesBlobsWithOwnerOnlyPermissionsAndReadsRanges() throws Exception {
    assertThat(blobs.has(HASH)).isFalse();
    assertThat(blobs.size(HASH)).isEqualTo(-1);
    put();
    put();
    assertThat(blobs.size(HASH)).isEqualTo(KEY.length);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(onlyFile())))
        .isEqualTo("rw-------");
    assertThat(blobs.read(HASH, 2, 7)).asString().isEqualTo("private");
    assertThat(blobs.read(HASH, 10, 100)).asString().isEqualTo("key");
    assertThat(blobs.read(HASH, 100, 100)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 65_535, 65_536, 65_537})
  void recreatesDeletedBlobDirectoryWhenStoringBlob(int size) throws Exception {
    byte[] bytes = new byte[size];
    new Random(size).nextBytes(bytes);
    Hash hash = Hash.of(bytes);
    blobs.put(hash, new ByteArrayInputStream(bytes));
    OwnFiles.deleteRecursively(dir.resolve("blobs"));
    assertThat(blobs.has(hash)).isFalse();
    blobs.put(hash, new ByteArrayInputStream(bytes));
    assertThat(blobs.read(hash, 0, 100_000)).isEqualTo(bytes);
  }

  @ParameterizedTest
  @ValueSource(ints = {5, 100_000})
  void rejectsBlobWithWrongHash(int size) throws Exception {
    assertThatThrownBy(() -> blobs.put(HASH, new ByteArrayInputStream(new byte[size])))
        .isInstanceOf(IOException.class);
    assertThat(blobs.has(HASH)).isFalse();
    put();
    assertThat(files()).hasSize(1);
  }

  /** A power loss can leave a pack file truncated or corrupt. */
  @Test
  void reportsBlobsAsMissingWhenTheirPackFileIsDamaged() throws Exception {
    byte[] other = {1, 2, 3};
    putBatch(List.of(other, KEY));
    Path pack = onlyFile();
    byte[] good = Files.readAllBytes(pack);
    for (int at = 0; at < 2 * good.length; at++) {
      byte[] bad = Arrays.copyOf(good, Math.min(at, good.length));
      if (at >= good.length) {
        bad[at - good.length] ^= (byte) 0x80;
      }
      Files.delete(onlyFile());
      Files.write(pack, bad);
      restart();
      List<Hash> missing = blobs.findMissing(List.of(Hash.of(other), HASH));
      assertThat(missing).as("at %d", at).isNotEmpty();
      assertThatThrownBy(() -> blobs.read(missing.get(0), 0, 9)).isInstanceOf(IOException.class);

      put();
      // After the restart above, the store contains both the damaged pack file and the intact one.
      restart();
      blobs.retainOnly(List.of(HASH));
      assertThat(blobs.read(HASH, 0, 100)).as("at %d", at).isEqualTo(KEY);
    }
  }

  @Test
  void packsSmallBlobsTogetherAndStoresLargeBlobSeparately() throws Exception {
    Random random = new Random(1);
    List<byte[]> all = new ArrayList<>();
    for (int i = 0; i < 300; i++) {
      all.add(new byte[i == 150 ? 70_000 : 10_000]);
      random.nextBytes(all.get(i));
    }
    List<Hash> hashes = putBatch(all);
    restart();
    assertThat(files()).hasSize(4).contains(dir.resolve("blobs/" + hashes.get(150)));
    for (int i = 0; i < all.size(); i++) {
      assertThat(blobs.read(hashes.get(i), 0, 100_000)).isEqualTo(all.get(i));
    }
  }

  @Test
  void unreadablePackFileDoesNotAffectBlobsInOtherFiles() throws Exception {
    put();
    Files.createDirectory(dir.resolve("blobs/unreadable.pack"));
    restart();
    assertThat(blobs.read(HASH, 0, 100)).isEqualTo(KEY);
    blobs.retainOnly(List.of());
    assertThat(onlyFile()).hasFileName("unreadable.pack");
  }

  @Test
  void externallyAddedBlobSurvivesOnePruningPass() throws Exception {
    assertThat(blobs.has(HASH)).isFalse();
    new DiskBlobStore(dir.resolve("blobs"), 0).put(HASH, new ByteArrayInputStream(KEY));
    blobs.retainOnly(List.of());
    assertThat(blobs.read(HASH, 0, 100)).isEqualTo(KEY);
    blobs.retainOnly(List.of());
    assertThat(files()).isEmpty();
  }

  @Test
  void refusesToStoreBlobWhenFreeDiskSpaceIsBelowMinimum() throws Exception {
    blobs = new DiskBlobStore(dir.resolve("blobs"), Long.MAX_VALUE);
    assertThatThrownBy(this::put).hasMessageContaining("free space");
    assertThat(dir.resolve("blobs")).isEmptyDirectory();
  }

  /**
   * A second daemon may open the same blob directory before it finds the data directory locked and
   * exits.
   */
  @Test
  void onlyPruningDeletesLeftoverTempFiles() throws Exception {
    byte[] large = new byte[200_000];
    Hash hash = Hash.of(large);
    InputStream halfWay =
        new ByteArrayInputStream(large) {
          @Override
          public synchronized int read(byte[] to, int from, int maxBytes) {
            assertThat(new DiskBlobStore(dir.resolve("blobs"), 0).has(hash)).isFalse();
            if (pos > large.length / 2) {
              assertThat(dir.resolve("blobs")).isNotEmptyDirectory();
            }
            return super.read(to, from, maxBytes);
          }
        };
    blobs.put(hash, halfWay);
    assertThat(blobs.has(hash)).isTrue();
    put();

    Path left = Files.createFile(dir.resolve("blobs/7.new"));
    restart();
    blobs.retainOnly(List.of(HASH));
    assertThat(left).doesNotExist();
    assertThat(blobs.has(HASH)).isTrue();
  }

  @Test
  void deletesUnreferencedBlobsIncludingPackedOnes() throws Exception {
    byte[] other = {1};
    putBatch(List.of(KEY, other, new byte[70_000]));

    blobs.retainOnly(List.of(Hash.of(other)));

    assertThat(blobs.has(HASH)).isFalse();
    assertThat(Files.readString(onlyFile(), StandardCharsets.ISO_8859_1)).doesNotContain("private");
    assertThat(blobs.read(Hash.of(other), 0, 100)).isEqualTo(other);
    restart();
    assertThat(blobs.read(Hash.of(other), 0, 100)).isEqualTo(other);
  }
}
