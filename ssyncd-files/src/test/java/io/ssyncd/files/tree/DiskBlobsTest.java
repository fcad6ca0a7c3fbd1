package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.files.Hash;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DiskBlobsTest {
  private static final byte[] KEY = "a private key".getBytes(StandardCharsets.UTF_8);
  private static final Hash HASH = Hash.of(KEY);

  @TempDir Path dir;
  private DiskBlobs blobs;

  @BeforeEach
  void begin() throws Exception {
    blobs = new DiskBlobs(dir.resolve("blobs"), 0);
  }

  private Path file() {
    return dir.resolve("blobs/" + HASH);
  }

  private void put() throws IOException {
    blobs.put(HASH, new ByteArrayInputStream(KEY));
  }

  @Test
  void contentsAreTheirOwnersAlone_andReadInPieces() throws Exception {
    assertThat(blobs.has(HASH)).isFalse();
    assertThat(blobs.size(HASH)).isEqualTo(-1);
    put();
    put();
    assertThat(blobs.size(HASH)).isEqualTo(KEY.length);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file())))
        .isEqualTo("rw-------");
    assertThat(blobs.read(HASH, 2, 7)).asString().isEqualTo("private");
    assertThat(blobs.read(HASH, 10, 100)).asString().isEqualTo("key");
    assertThat(blobs.read(HASH, 100, 100)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 65_535, 65_536, 65_537})
  void contentsOfAnySizeAreKept_alsoAfterSomebodyDeletedThem(int size) throws Exception {
    byte[] bytes = new byte[size];
    new Random(size).nextBytes(bytes);
    Hash its = Hash.of(bytes);
    blobs.put(its, new ByteArrayInputStream(bytes));
    Files.delete(dir.resolve("blobs/" + its));
    blobs.put(its, new ByteArrayInputStream(bytes));
    assertThat(blobs.read(its, 0, 100_000)).isEqualTo(bytes);
  }

  @ParameterizedTest
  @ValueSource(ints = {5, 100_000})
  void whatWasNotPromisedIsNotKept(int size) {
    assertThatThrownBy(() -> blobs.put(HASH, new ByteArrayInputStream(new byte[size])))
        .isInstanceOf(IOException.class);
    assertThat(blobs.has(HASH)).isFalse();
    assertThat(dir.resolve("blobs")).isEmptyDirectory();
  }

  /** As a loss of power leaves it. */
  @Test
  void aDamagedOneIsNotThere_andCanBePutAnew() throws Exception {
    put();
    Files.write(file(), new byte[KEY.length]);
    blobs = new DiskBlobs(dir.resolve("blobs"), 0);
    assertThatThrownBy(() -> blobs.read(HASH, 0, 100)).isInstanceOf(IOException.class);
    assertThat(blobs.has(HASH)).isFalse();
    put();
    assertThat(blobs.read(HASH, 0, 100)).isEqualTo(KEY);
  }

  @Test
  void theLogsDiskIsNotFilled() throws Exception {
    blobs = new DiskBlobs(dir.resolve("blobs"), Long.MAX_VALUE);
    assertThatThrownBy(this::put).hasMessageContaining("left");
    assertThat(dir.resolve("blobs")).isEmptyDirectory();
  }

  /** Two daemons with one data directory: the second ends once it finds that locked. */
  @Test
  void whoKeepsNothingDisturbsNobody_andWhatWasLeftGoes() throws Exception {
    byte[] large = new byte[200_000];
    Hash its = Hash.of(large);
    InputStream halfWay =
        new ByteArrayInputStream(large) {
          @Override
          public synchronized int read(byte[] to, int from, int most) {
            assertThat(new DiskBlobs(dir.resolve("blobs"), 0).has(its)).isFalse();
            if (pos > large.length / 2) {
              assertThat(dir.resolve("blobs")).isNotEmptyDirectory();
            }
            return super.read(to, from, most);
          }
        };
    blobs.put(its, halfWay);
    assertThat(blobs.has(its)).isTrue();
    put();

    Path left = Files.createFile(dir.resolve("blobs/" + HASH + ".7.new"));
    blobs = new DiskBlobs(dir.resolve("blobs"), 0);
    blobs.keep(List.of(HASH));
    assertThat(left).doesNotExist();
    assertThat(blobs.has(HASH)).isTrue();
  }

  @Test
  void whatNobodyNamesGoes() throws Exception {
    put();
    byte[] other = {1};
    blobs.put(Hash.of(other), new ByteArrayInputStream(other));
    blobs.keep(List.of(HASH));
    assertThat(blobs.has(HASH)).isTrue();
    assertThat(blobs.has(Hash.of(other))).isFalse();
  }
}
