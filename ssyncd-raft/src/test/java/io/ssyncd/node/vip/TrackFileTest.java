package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.UntrustedWriteAccessTest;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.VirtualTime;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class TrackFileTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;

  @Test
  void closeWritesConfiguredShutdownValueToTrackFile() throws Exception {
    Path file = directory.resolve("ready");
    AtomicInteger atEnd = new AtomicInteger();
    TrackFile track =
        new TrackFile(MemberRuntime.system(), KeepalivedFiles.ON_DISK, file, atEnd::get);
    track.write(100);
    assertThat(directory.resolve("ready.stopped")).hasContent("0");
    atEnd.set(-254);
    track.write(100);
    assertThat(directory.resolve("ready.stopped")).hasContent("-254");
    track.close();
    assertThat(file).hasContent("-254");
  }

  @Test
  void newLeaderRaisesVrrpPriorityAfterRestoringSessions() throws Exception {
    try (TestCluster cluster = new TestCluster(time, directory, "a", "b", "c")) {
      CompletableFuture<Void> gate = new CompletableFuture<>();
      cluster.hosts.get("a").prepare(TestCluster.F1).gate = gate;
      cluster.startAll();
      time.awaitThat(() -> cluster.readTrackValue("a").equals("0"));
      cluster.log.elect("a");
      cluster.awaitState("a", NodeState.WRITING);
      time.assertHoldsFor(Duration.ofSeconds(3), () -> cluster.readTrackValue("a").equals("0"));
      gate.complete(null);
      time.awaitThat(() -> cluster.readTrackValue("a").equals("100"));
      cluster.electAndAwaitIngest("b");
      time.awaitThat(() -> cluster.readTrackValue("a").equals("0"));
      time.awaitThat(() -> cluster.readTrackValue("b").equals("100"));
      cluster.stop("b");
      assertThat(cluster.readTrackValue("b")).isEqualTo("0");
    }
  }

  @Test
  void strictModeBlocksVipUntilLeaderHasRestoredSessions() throws Exception {
    try (TestCluster cluster = new TestCluster(time, directory, "a", "b", "c")) {
      cluster.gate = NodeConfig.Gate.STRICT;
      cluster.startAll();
      time.awaitThat(() -> cluster.readTrackValue("a").equals("-254"));
      cluster.electAndAwaitIngest("a");
      time.awaitThat(() -> cluster.readTrackValue("a").equals("100"));
      assertThat(cluster.readTrackValue("b")).isEqualTo("-254");
      cluster.stop("a");
      assertThat(cluster.readTrackValue("a")).as("0 would leave it eligible").isEqualTo("-254");
      assertThat(cluster.trackFile("a").resolveSibling("a.stopped")).hasContent("-254");
    }
  }

  @Test
  void restoresAnOverwrittenOrDeletedTrackFile() throws Exception {
    try (TestCluster cluster = new TestCluster(time, directory, "a")) {
      cluster.startAll();
      cluster.electAndAwaitIngest("a");
      time.awaitThat(() -> cluster.readTrackValue("a").equals("100"));
      Files.writeString(cluster.trackFile("a"), "0\n");
      time.awaitThat(() -> cluster.readTrackValue("a").equals("100"));
      Files.delete(cluster.trackFile("a"));
      time.awaitThat(() -> cluster.readTrackValue("a").equals("100"));
    }
  }

  @Test
  @Tag("keepalived")
  void aReaderNeverSeesAnEmptyFile() throws Exception {
    Path file = directory.resolve("ready");
    TrackFile track = new TrackFile(MemberRuntime.system(), KeepalivedFiles.ON_DISK, file, () -> 0);
    track.write(100);
    AtomicBoolean done = new AtomicBoolean();
    List<String> seen = new CopyOnWriteArrayList<>();
    Thread reader =
        new Thread(
            () -> {
              while (!done.get()) {
                try {
                  String text = Files.readString(file);
                  if (!text.equals("100\n") && !text.equals("50\n")) {
                    seen.add(text);
                  }
                } catch (java.io.IOException e) {
                  seen.add(e.toString());
                }
              }
            });
    reader.start();
    for (int i = 0; i < 2_000; i++) {
      track.write(i % 2 == 0 ? 50 : 100);
    }
    done.set(true);
    reader.join();
    assertThat(seen).isEmpty();
  }

  /**
   * On a full disk, the old priority would stay in the track file and attract the VIP to a member
   * that is not ready.
   */
  @Test
  void deletesTrackFileIfPriorityCannotBeLowered() throws Exception {
    Path file = directory.resolve("ready");
    TrackFile track = new TrackFile(MemberRuntime.system(), KeepalivedFiles.ON_DISK, file, () -> 0);
    track.write(100);
    Path blocking = Files.createDirectory(directory.resolve(".ready.next"));
    track.write(100);
    assertThat(file).as("it is as true as before").hasContent("100");
    track.write(0);
    assertThat(file).doesNotExist();
    assertThat(track.warning().text()).contains("cannot be written");
    Files.delete(blocking);
    track.write(0);
    assertThat(file).hasContent("0");
    assertThat(track.warning()).isNull();
  }

  /**
   * If the warning cleared, the member would alternate between ready and not ready while the disk
   * is full.
   */
  @Test
  void trackFileWarningPersistsWhileDiskIsFull() throws Exception {
    int mounted =
        new ProcessBuilder("mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", directory.toString())
            .start()
            .waitFor();
    assumeTrue(mounted == 0, "needs root to mount a file system");
    try {
      TrackFile track =
          new TrackFile(
              MemberRuntime.system(), KeepalivedFiles.ON_DISK, directory.resolve("ready"), () -> 0);
      track.write(100);
      Path filler = directory.resolve("filler");
      assertThatIOException().isThrownBy(() -> Files.write(filler, new byte[1 << 17]));
      for (int i = 0; i < 3; i++) {
        track.write(50);
        assertThat(track.warning()).isNotNull();
      }
      assertThat(directory.resolve("ready")).hasContent("50");
      Files.delete(filler);
      track.write(50);
      assertThat(track.warning()).isNull();
    } finally {
      assertThat(new ProcessBuilder("umount", directory.toString()).start().waitFor()).isZero();
    }
  }

  /**
   * In a directory such as /tmp, any user could plant a symlink and make root overwrite an
   * arbitrary file.
   */
  @Test
  void doesNotFollowSymlinksOfOtherUsers() throws Exception {
    Path file = directory.resolve("ready");
    Path victim = Files.writeString(directory.resolve("victim"), "untouched");
    for (String name : List.of("ready", ".ready.next", "ready.stopped")) {
      UntrustedWriteAccessTest.chownToNobody(
          Files.createSymbolicLink(directory.resolve(name), victim), "uid");
    }
    new TrackFile(MemberRuntime.system(), KeepalivedFiles.ON_DISK, file, () -> -254).write(100);
    assertThat(victim).hasContent("untouched");
    assertThat(file).hasContent("100").isRegularFile();
    assertThat(directory.resolve("ready.stopped")).hasContent("-254");
  }

  @Test
  void writesShutdownValueThroughSymlinkOwnedBySameUser() throws Exception {
    Path kept = directory.resolve("kept");
    Path link = Files.createSymbolicLink(directory.resolve("ready.stopped"), kept);
    new TrackFile(
            MemberRuntime.system(), KeepalivedFiles.ON_DISK, directory.resolve("ready"), () -> -254)
        .write(100);
    assertThat(link).isSymbolicLink();
    assertThat(kept).hasContent("-254");
  }

  /** keepalived would treat a leftover value in the track file as the state of the new process. */
  @Test
  void startupOverwritesTrackFileLeftByPreviousDaemon() throws Exception {
    try (TestCluster cluster = new TestCluster(time, directory, "a", "b", "c")) {
      cluster.gate = NodeConfig.Gate.STRICT;
      Files.createDirectories(cluster.trackFile("a").getParent());
      Files.writeString(cluster.trackFile("a"), "0\n");
      var unused = cluster.start("a");
      assertThat(cluster.readTrackValue("a")).isEqualTo("-254");
    }
  }

  @Test
  void warnsIfTheFileCannotBeWritten() throws Exception {
    Path blocked = directory.resolve("blocked");
    Files.writeString(blocked, "a file");
    TrackFile track =
        new TrackFile(
            MemberRuntime.system(), KeepalivedFiles.ON_DISK, blocked.resolve("ready"), () -> 0);
    track.write(100);
    assertThat(track.warning()).isNotNull();
    assertThat(track.warning().text()).contains("blocked");
    Files.delete(blocked);
    track.write(100);
    assertThat(track.warning()).isNull();
    track.close();
    track.write(100);
    assertThat(Files.readString(blocked.resolve("ready"))).isEqualTo("0\n");
  }
}
