package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.files.UnpublishablePath.UnpublishableReason;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests with real POSIX ACLs that replication never widens a file's permissions. */
class PosixAclsTest {
  @TempDir Path dir;
  private TestHost one;
  private TestHost two;

  @BeforeEach
  void setUp() throws Exception {
    one = new TestHost(dir.resolve("one"));
    two = new TestHost(dir.resolve("two"));
  }

  @AfterEach
  void tearDown() {
    one.close();
    two.close();
  }

  /**
   * Returns the binary ACL attribute that {@code chmod MODE; setfacl -m u:65534:NAMED} would
   * produce.
   */
  private static byte[] acl(int mode, int named) {
    ByteBuffer acl = ByteBuffer.allocate(44).order(ByteOrder.LITTLE_ENDIAN).putInt(2);
    int group = mode >> 3 & 7;
    int[][] entries = {
      {0x01, mode >> 6, -1},
      {0x02, named, 65534},
      {0x04, group, -1},
      {0x10, group | named, -1},
      {0x20, mode & 7, -1}
    };
    for (int[] entry : entries) {
      acl.putShort((short) entry[0]).putShort((short) entry[1]).putInt(entry[2]);
    }
    return acl.array();
  }

  private static void setAcl(Path file, int mode, int named) throws IOException {
    NativeFiles.setExtendedAttribute(file, PosixAcls.ACCESS, acl(mode, named));
  }

  private static void chmod(Path file, int mode) throws IOException {
    Files.setAttribute(file, "unix:mode", mode);
  }

  private static int permissions(Path file) {
    try {
      return FileStat.of(file).permissions();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static int modeWithSpecialBits(Path file) throws IOException {
    return FileStat.of(file).mode() & 07777;
  }

  @Test
  void originalKeepsItsSetuidAndSetgidBitsUntilItsContentsChange() throws Exception {
    Path tool = one.write("bin/tool", "1").etc.resolve("bin/tool");
    Path bin = one.etc.resolve("bin");
    chmod(tool, 04750);
    chmod(bin, 02750);
    Manifest first = one.collect();
    one.applyVersion(1, first, one);
    two.applyVersion(1, first, one);
    assertThat(modeWithSpecialBits(two.etc.resolve("bin/tool"))).isEqualTo(0750);

    chmod(two.etc.resolve("bin/tool"), 0755);
    chmod(two.etc.resolve("bin"), 0705);
    Manifest second = two.collect();
    one.applyVersion(2, second, two);
    assertThat(modeWithSpecialBits(tool)).isEqualTo(04755);
    assertThat(modeWithSpecialBits(bin)).isEqualTo(02705);
    assertThat(one.collect()).isEqualTo(second);

    one.applyVersion(3, two.write("bin/tool", "2").collect(), two);
    assertThat(modeWithSpecialBits(tool)).isEqualTo(0755);
  }

  @Test
  void doesNotPublishFileThatHasAnAcl() throws Exception {
    Path key = one.write("a.cfg", "1").write("shop.key", "secret").etc.resolve("shop.key");
    setAcl(key, 0600, 4);
    assertThat(FileStat.of(key).permissions()).isEqualTo(0640);

    assertThat(one.collect().byPath()).containsOnlyKeys("a.cfg");
    assertThat(one.tree().pathsOmittedFromLastPublish())
        .containsExactly(new UnpublishablePath("shop.key", UnpublishableReason.ACL));
    assertThatThrownBy(() -> two.tree().prepareFilesForPublishing(one.etc, Manifest.EMPTY, false))
        .isInstanceOfSatisfying(
            FileSetRefusedException.class,
            e -> assertThat(e.reason()).isEqualTo(FileSetRefusedException.RefusalReason.UNSAFE))
        .hasMessageContaining(
            UnpublishablePath.describe(
                List.of(new UnpublishablePath("shop.key", UnpublishableReason.ACL))));

    NativeFiles.removeExtendedAttribute(key, PosixAcls.ACCESS);
    assertThat(one.collect().byPath()).containsOnlyKeys("a.cfg", "shop.key");
  }

  @Test
  void doesNotPublishChangesInDirectoryWithAcl() throws Exception {
    Manifest first = one.write("keys/old", "1").collect();
    one.tree().markPublishedVersionAsInstalled(7, first);
    setAcl(one.etc.resolve("keys"), 0700, 5);
    one.write("keys/new", "secret");

    assertThat(one.tree().scan(ScanDepth.CHANGED_FILES)).isEqualTo(first);
    assertThat(one.tree().pathsWithheldFromPublishing())
        .containsExactly(new UnpublishablePath("keys", UnpublishableReason.ACL));
  }

  @Test
  void newlyInstalledFilesDoNotInheritDefaultAcl() throws Exception {
    Files.createDirectory(two.etc.resolve("certs"));
    for (String each : List.of("", "certs")) {
      NativeFiles.setExtendedAttribute(two.etc.resolve(each), PosixAcls.DEFAULT, acl(0755, 7));
    }
    one.write("a.key", "1").write("certs/b.key", "1").write("new/c.key", "1");

    two.applyVersion(7, one.collect(), one);

    for (String each : List.of("a.key", "certs/b.key", "new", "new/c.key", ".ssyncd")) {
      assertThat(PosixAcls.hasAccessAcl(two.etc.resolve(each))).as(each).isFalse();
    }
    assertThat(NativeFiles.getExtendedAttribute(two.etc.resolve("new"), PosixAcls.DEFAULT))
        .isEmpty();
  }

  /**
   * Release 1.0.0 published the ACL mask as the group bits. Its versions therefore have mode 0640
   * for a 0600 file whose ACL lets another user read it.
   */
  @Test
  void fileKeepsItsLocalAclWhenNewVersionReplacesIt() throws Exception {
    chmod(one.write("shop.key", "1").etc.resolve("shop.key"), 0640);
    two.applyVersion(7, one.collect(), one);
    Path key = two.etc.resolve("shop.key");
    setAcl(key, 0600, 4);

    Manifest next = one.write("shop.key", "2").collect();
    two.applyVersion(8, next, one);

    assertThat(key).hasContent("2");
    assertThat(NativeFiles.getExtendedAttribute(key, PosixAcls.ACCESS)).isEqualTo(acl(0600, 4));
    assertThat(two.tree().scan(ScanDepth.CHANGED_FILES)).isEqualTo(next);
  }

  @Test
  void replicatedChmodAlsoRestrictsTheLocalAcl() throws Exception {
    two.applyVersion(7, one.write("keys/a", "1").collect(), one);
    setAcl(two.etc.resolve("keys"), 0755, 5);
    setAcl(two.etc.resolve("keys/a"), 0644, 4);
    chmod(one.etc.resolve("keys"), 0700);
    chmod(one.etc.resolve("keys/a"), 0600);

    two.applyVersion(8, one.collect(), one);

    assertThat(NativeFiles.getExtendedAttribute(two.etc.resolve("keys"), PosixAcls.ACCESS))
        .isEqualTo(acl(0700, 5));
    assertThat(NativeFiles.getExtendedAttribute(two.etc.resolve("keys/a"), PosixAcls.ACCESS))
        .isEqualTo(acl(0600, 4));
  }

  @Test
  void installDeletesFilesBeforeMakingTheirDirectoryWorldReadable() throws Exception {
    chmod(one.write("dir/secret", "1").write("dir/page", "1").etc.resolve("dir"), 0700);
    two.applyVersion(7, one.collect(), one);
    Files.delete(one.etc.resolve("dir/secret"));
    chmod(one.etc.resolve("dir"), 0755);
    List<Integer> modes = new ArrayList<>();
    two.open(
        step -> {
          if (Files.exists(two.etc.resolve("dir/secret"))) {
            modes.add(permissions(two.etc.resolve("dir")));
          }
        });

    two.applyVersion(8, one.collect(), one);

    assertThat(modes).containsOnly(0700);
    assertThat(permissions(two.etc.resolve("dir"))).isEqualTo(0755);
  }

  @Test
  void remoteChmodDoesNotExposeFileMadePrivateLocally() throws Exception {
    chmod(one.write("a.cfg", "public").etc.resolve("a.cfg"), 0644);
    two.applyVersion(7, one.collect(), one);
    chmod(two.write("a.cfg", "secret").etc.resolve("a.cfg"), 0600);
    chmod(one.etc.resolve("a.cfg"), 0664);

    two.applyVersion(8, one.collect(), one);

    assertThat(two.read("a.cfg")).isEqualTo("secret");
    assertThat(permissions(two.etc.resolve("a.cfg"))).isEqualTo(0600);
  }

  @Test
  void replicatedChmodKeepsLocalEditAndAcl() throws Exception {
    chmod(one.write("a.cfg", "1").etc.resolve("a.cfg"), 0644);
    two.applyVersion(7, one.collect(), one);
    Path file = two.write("a.cfg", "edited").etc.resolve("a.cfg");
    setAcl(file, 0644, 4);
    chmod(one.etc.resolve("a.cfg"), 0600);

    two.applyVersion(8, one.collect(), one);

    assertThat(file).hasContent("edited");
    assertThat(NativeFiles.getExtendedAttribute(file, PosixAcls.ACCESS)).isEqualTo(acl(0600, 4));
  }

  /**
   * Staged files and conflict copies lose the protection of their original parent directory, so
   * only the mode of .ssyncd keeps them private.
   */
  @Test
  void makesMetadataDirectoryOwnerOnlyBeforeWritingToIt() throws Exception {
    chmod(one.write("keys/a", "1").etc.resolve("keys"), 0700);
    two.applyVersion(7, one.collect(), one);
    two.write("keys/a", "local secret");
    Path internalDirectory = two.etc.resolve(".ssyncd");
    setAcl(internalDirectory, 0755, 5);
    List<Integer> modes = new ArrayList<>();
    two.open(step -> modes.add(permissions(internalDirectory)));

    two.applyVersion(8, one.write("keys/a", "2").collect(), one);

    assertThat(two.readConflictCopy(8, "keys/a")).isEqualTo("local secret");
    assertThat(modes).containsOnly(0700);
    assertThat(PosixAcls.hasAccessAcl(internalDirectory)).isFalse();
  }
}
