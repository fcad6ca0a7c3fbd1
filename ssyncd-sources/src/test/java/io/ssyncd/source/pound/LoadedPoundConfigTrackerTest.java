package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A Pound that started half a minute ago, and a file whose inode was changed just now. */
class LoadedPoundConfigTrackerTest {
  private static final String FARM = "shop";

  @TempDir Path directory;
  private final Instant start = Instant.now().minusSeconds(30);
  private final Peer pound = new Peer(new PeerProcess(0, 1), 0, start.toEpochMilli());
  private Path cfg = Path.of("");

  @BeforeEach
  void write() throws Exception {
    cfg = directory.resolve("shop.cfg");
    Files.writeString(cfg, "Name shop\nListenHTTP\nAddress 0.0.0.0\nPort 80\nEnd\n");
    Files.setLastModifiedTime(cfg, FileTime.from(start.minusSeconds(60)));
  }

  private PoundFarm read() throws Exception {
    LoadedPoundConfigTracker read = new LoadedPoundConfigTracker(Optional.empty());
    PoundFarm now = PoundFarm.read(cfg, FARM);
    read.onFileRead(now);
    return read.configLoadedBy(pound);
  }

  /** It may have been another file until then, such as one that was copied with its time. */
  @Test
  void fileWithACtimeAfterPoundsStartIsNotTheLoadedConfiguration() throws Exception {
    assertThat(read()).isNull();
  }

  @Test
  void changedSymlinkInThePathCountsAsAFileChange() throws Exception {
    Path old = Files.createDirectory(directory.resolve("v1"));
    Path moved = Files.move(cfg, old.resolve("shop.cfg"));
    Path link = directory.resolve("current");
    do { // the kernel's times go by ticks
      Files.deleteIfExists(link);
      Files.createSymbolicLink(link, Path.of("v1"));
    } while (!changed(link).isAfter(changed(moved)));
    assertThat(PoundFarm.read(link.resolve("shop.cfg"), FARM).lastChanged())
        .isEqualTo(changed(link));
  }

  private static Instant changed(Path path) throws Exception {
    Object time = Files.getAttribute(path, "unix:ctime", LinkOption.NOFOLLOW_LINKS);
    return ((FileTime) time).toInstant();
  }

  /** A change 50 ms after the start once made every client of that Pound reach another backend. */
  @Test
  void fileChangedJustAfterTheForkIsNotTheLoadedConfiguration() throws Exception {
    Process monitor = new ProcessBuilder("sh", "-c", "( echo; read x; exit 0 ); exit 0").start();
    try {
      assertThat(monitor.getInputStream().read()).isPositive();
      long pid = monitor.children().findFirst().orElseThrow().pid();
      PeerProcess worker = PeerProcess.findRunning(pid).orElseThrow();
      PoundFarm farm = PoundFarm.read(cfg, FARM);
      long changedMs = farm.lastChanged().toEpochMilli();
      LoadedPoundConfigTracker read = new LoadedPoundConfigTracker(Optional.empty());
      read.onFileRead(farm);

      assertThat(read.configLoadedBy(new Peer(worker, 0, changedMs - 50))).isNull();
      assertThat(read.configLoadedBy(new Peer(worker, 0, changedMs))).isSameAs(farm);
    } finally {
      monitor.getOutputStream().close();
      monitor.waitFor();
    }
  }
}
