package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests scan scheduling with real inotify events and a clock that the test advances. */
class FileSetWatcherTest {
  private static final Duration SETTLE = Duration.ofMillis(100);

  @TempDir Path dir;
  private final AtomicLong clock = new AtomicLong();
  private FileSetWatcher watch;

  @BeforeEach
  void setUp() {
    watch = new FileSetWatcher(dir, new FileSetExcludeRules(List.of("*.log")), SETTLE, clock::get);
    assertThat(watch.isScanDue()).isTrue();
    scan("");
  }

  @AfterEach
  void tearDown() {
    watch.close();
  }

  /** Simulates scans of the given directories until all are watched and no further scan is due. */
  private void scan(String... directories) {
    do {
      advanceClock(SETTLE);
      watch.onScanStart();
      watch.watchDirectories(List.of(directories));
      watch.onScanEnd(true);
      advanceClock(SETTLE);
    } while (watch.isScanDue());
  }

  private void advanceClock(Duration time) {
    clock.addAndGet(time.toNanos());
  }

  /**
   * Advances the test clock until an asynchronous inotify event makes a scan due. The clock stays
   * below the periodic scan interval.
   */
  private void awaitChange() {
    await()
        .atMost(Duration.ofSeconds(30))
        .until(
            () -> {
              advanceClock(SETTLE);
              return watch.isScanDue();
            });
  }

  @Test
  void scanIsDueOnceFilesHaveStoppedChanging() throws Exception {
    Files.createFile(dir.resolve("a"));
    awaitChange();
    Files.createFile(dir.resolve("b"));
    await().atMost(Duration.ofSeconds(30)).until(() -> !watch.isScanDue());
    advanceClock(SETTLE);
    assertThat(watch.isScanDue()).isTrue();
    watch.onScanStart();
    assertThat(watch.isScanDue()).isFalse();
  }

  @Test
  void fileChangeNotifiesListenerAndSchedulesScanAfterQuietPeriod() throws Exception {
    CountDownLatch woken = new CountDownLatch(1);
    watch.startFileChangeListenerThread(woken::countDown);
    assertThat(watch.millisUntilScanDue()).isGreaterThan(50_000);
    Files.createFile(dir.resolve("a"));
    assertThat(woken.await(30, TimeUnit.SECONDS)).isTrue();
    assertThat(watch.isScanDue()).isFalse();
    assertThat(watch.millisUntilScanDue()).isEqualTo(SETTLE.toMillis());
    advanceClock(SETTLE);
    assertThat(watch.millisUntilScanDue()).isZero();
    assertThat(watch.isScanDue()).isTrue();
  }

  @Test
  void watcherRescansAndWatchesNewlyCreatedDirectory() throws Exception {
    Path inner = Files.createDirectory(dir.resolve("new"));
    awaitChange();
    watch.onScanStart();
    watch.watchDirectories(List.of("", "new"));
    advanceClock(SETTLE);
    assertThat(watch.isScanDue()).isTrue();
    scan("", "new");

    Files.writeString(inner.resolve("a"), "1");
    awaitChange();
  }

  @Test
  void scansPeriodicallyEvenIfNoFileChanges() {
    assertThat(watch.areAllDirectoriesWatched()).isTrue();
    advanceClock(Duration.ofSeconds(55));
    assertThat(watch.isScanDue()).isFalse();
    advanceClock(Duration.ofSeconds(5));
    assertThat(watch.isScanDue()).isTrue();
  }

  @Test
  void periodicScanDoesNotShortenThePublishDelay() throws Exception {
    advanceClock(Duration.ofSeconds(60).minus(SETTLE.dividedBy(2)));
    assertThat(watch.isPublishDelayOver()).isTrue();
    Files.createFile(dir.resolve("a"));
    awaitChange();
    advanceClock(SETTLE.dividedBy(2));
    assertThat(watch.isScanDue()).isTrue();
    watch.onScanStart();
    watch.onScanEnd(true);
    assertThat(watch.isPublishDelayOver()).isFalse();
    advanceClock(SETTLE.dividedBy(2));
    assertThat(watch.isPublishDelayOver()).isTrue();
  }

  /**
   * Simulates reaching the inotify watch limit. Directories that cannot be watched must be polled
   * instead.
   */
  @Test
  void scansMoreOftenWhenDirectoryCannotBeWatched() throws Exception {
    watch.onScanStart();
    watch.watchDirectories(List.of("", "x".repeat(300)));
    watch.onScanEnd(true);
    assertThat(watch.areAllDirectoriesWatched()).isFalse();
    assertThat(watch.isScanDue()).isFalse();
    advanceClock(Duration.ofSeconds(10));
    assertThat(watch.isScanDue()).isTrue();
    scan("");
    assertThat(watch.areAllDirectoriesWatched()).isTrue();
  }

  /** Deployments often prepare a new directory and rename it into place. */
  @Test
  void detectsReplacedRootDirectory() throws Exception {
    scan("");
    Files.move(dir, dir.resolveSibling(dir.getFileName() + ".old"));
    Files.createDirectory(dir);
    assertThat(watch.isScanDue()).isFalse();
    advanceClock(SETTLE);
    assertThat(watch.isScanDue()).isTrue();
  }

  @Test
  void retriesFailedScanWithBackoff() {
    watch.onScanStart();
    watch.onScanEnd(false);
    advanceClock(SETTLE);
    assertThat(watch.isScanDue()).isFalse();
    advanceClock(SETTLE.multipliedBy(2));
    assertThat(watch.isScanDue()).isTrue();
  }

  @Test
  @Tag("files")
  void schedulesScanWhenFileEventQueueOverflows() throws Exception {
    for (int i = 0; i < 5_000; i++) {
      Files.createFile(dir.resolve("f" + i));
    }
    await()
        .atMost(Duration.ofSeconds(30))
        .until(
            () -> {
              boolean unused = watch.isScanDue();
              return watch.overflowCount() > 0;
            });
    awaitChange();
  }
}
