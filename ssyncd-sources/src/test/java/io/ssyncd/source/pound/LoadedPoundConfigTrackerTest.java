package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests whether a pound.cfg counts as the one that Pound loaded. By default, Pound started 30
 * seconds before the file's last inode change.
 */
class LoadedPoundConfigTrackerTest {
  private static final String FARM = "shop";

  @TempDir Path directory;
  private final Instant start = Instant.now().minusSeconds(30);
  private final Peer pound = new Peer(new PeerProcess(0, 1), start.toEpochMilli());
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
    read.onPoundConfigRead(now);
    return read.configLoadedBy(pound);
  }

  /**
   * An old modification time proves nothing, because a copy can preserve the modification time of
   * its source.
   */
  @Test
  void loadedConfigIsUnknownIfFileChangedAfterPoundStarted() throws Exception {
    assertThat(read()).isNull();
  }

  @Test
  void changedSymlinkInThePathCountsAsAFileChange() throws Exception {
    Path old = Files.createDirectory(directory.resolve("v1"));
    Path moved = Files.move(cfg, old.resolve("shop.cfg"));
    Path link = directory.resolve("current");
    // Repeat until the ctime differs, because file timestamps advance only once per kernel tick.
    do {
      Files.deleteIfExists(link);
      Files.createSymbolicLink(link, Path.of("v1"));
    } while (!ctimeOf(link).isAfter(ctimeOf(moved)));
    assertThat(PoundFarm.read(link.resolve("shop.cfg"), FARM).configFilesLastChangedAt())
        .isEqualTo(ctimeOf(link));
  }

  private static Instant ctimeOf(Path path) throws Exception {
    Object time = Files.getAttribute(path, "unix:ctime", LinkOption.NOFOLLOW_LINKS);
    return ((FileTime) time).toInstant();
  }

  /**
   * Regression test: a configuration change 50 ms after Pound's start sent all of its clients to
   * the wrong backend.
   */
  @Test
  void loadedConfigIsUnknownIfFileChangedJustAfterPoundForked() throws Exception {
    Process monitor = new ProcessBuilder("sh", "-c", "( echo; read x; exit 0 ); exit 0").start();
    try {
      assertThat(monitor.getInputStream().read()).isPositive();
      long pid = monitor.children().findFirst().orElseThrow().pid();
      PeerProcess worker = PeerProcess.findRunning(pid).orElseThrow();
      PoundFarm farm = PoundFarm.read(cfg, FARM);
      long changedMs = farm.configFilesLastChangedAt().toEpochMilli();
      LoadedPoundConfigTracker read = new LoadedPoundConfigTracker(Optional.empty());
      read.onPoundConfigRead(farm);

      assertThat(read.configLoadedBy(new Peer(worker, changedMs - 50))).isNull();
      assertThat(read.configLoadedBy(new Peer(worker, changedMs))).isSameAs(farm);
    } finally {
      monitor.getOutputStream().close();
      monitor.waitFor();
    }
  }

  @Test
  void ignoresADamagedCopyOfTheLoadedConfig() throws Exception {
    assumeTrue(Files.getFileStore(directory).supportsFileAttributeView("user"));
    FarmConfigCache cache = new FarmConfigCache(directory.resolve("cache"), FARM);
    PeerProcess process = new PeerProcess(0, 1);
    cache.save(process, PoundFarm.read(cfg, FARM));
    assertThat(cache.load(process)).isPresent();

    Path copy = directory.resolve("cache/shop.cfg");
    Files.writeString(copy, Files.readString(copy).replace("Port 80", "Port 81"));
    assertThat(cache.load(process)).isEmpty();
  }
}
