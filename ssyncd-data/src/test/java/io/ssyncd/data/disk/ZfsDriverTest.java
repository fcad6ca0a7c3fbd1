package io.ssyncd.data.disk;

import static io.ssyncd.data.disk.TestDisk.EPOCH;
import static io.ssyncd.data.disk.TestDisk.generation;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.ssyncd.data.DataException;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.Offer;
import io.ssyncd.data.Snapshot;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("share-6")
class ZfsDriverTest extends DriverContract {
  ZfsDriverTest() {
    super(Dataset.FileSystem.ZFS);
  }

  /** Each with a file that says what it was called at first; b has them as generation 2. */
  private Snapshot children(String... paths) throws IOException {
    for (String path : paths) {
      a.zfs("create", a.set.live() + "/" + path);
      a.write(path + "/text", path);
      a.write(path + "/large", "x".repeat(LARGE));
    }
    Snapshot second = a.snapshot(2);
    b.pull(a, 2);
    return second;
  }

  @Test
  void aStepListsOnce_butAfterItsOwnChanges_andTheNextSeesThoseOfOthers() throws IOException {
    a.write("text", "more");
    Snapshot second = a.snapshot(2);
    b.driver.beginStep();
    assertThat(b.driver.snapshots()).containsExactly(first);
    b.commands.clear();
    for (int i = 0; i < 10; i++) {
      assertThat(b.driver.snapshots()).containsExactly(first);
    }
    assertThat(b.commands).hasSizeLessThan(10);

    b.pull(a, 2);
    assertThat(b.driver.snapshots()).containsExactly(first, second);

    b.zfs("destroy", b.set.copies() + "/" + b.set.name() + "@" + first.name().snapshot());
    b.driver.beginStep();
    assertThat(b.driver.snapshots()).containsExactly(second);
  }

  @Test
  void childrenAreRenamedDeletedAndMadeAnewWhereverItIsKilled() throws IOException {
    Snapshot second = children("p", "p/deep one", "q");
    String live = a.set.live();
    a.driver.takeDown(EPOCH);
    a.zfs("destroy", "-r", live + "/q");
    a.zfs("rename", live + "/p/deep one", live + "/q");
    a.zfs("rename", live + "/p", live + "/q/p");
    a.driver.goLive(EPOCH);
    a.zfs("create", live + "/p");
    a.write("p/text", "new");
    assertThat(a.driver.snapshots()).doesNotContain(second);
    Snapshot third = a.snapshot(3);

    assertThat(
            b.killedAfterEachCommand(
                () -> {
                  assertThat(b.driver.snapshots()).containsAnyOf(second, third);
                  b.pull(a, 3, request -> request.base().isEmpty() && !request.path().equals("/p"));
                }))
        .isGreaterThan(10);

    assertThat(b.driver.snapshots()).contains(third);
    b.goLive(3);
    assertThat(b.file("q/text")).hasContent("p/deep one");
    assertThat(b.file("q/p/text")).hasContent("p");
    assertThat(b.file("p/text")).hasContent("new");
    String gone = b.set.name() + ".gone-7";
    b.driver.prune(Set.of(generation(1)), Set.of());
    assertThat(b.zfs("list")).contains(gone);
    assertThat(b.driver.facts().aside()).isEmpty();
    b.driver.prune(Set.of(generation(2)), Set.of());
    assertThat(b.zfs("list")).doesNotContain(gone);
  }

  @Test
  void partsThatAreAheadOfTheWholeGenerationDoNotGoLive() throws IOException {
    children("p");
    a.write("p/text", "ahead");
    a.zfs("create", a.set.live() + "/new");
    a.snapshot(3);
    assertThatThrownBy(() -> b.pull(a, 3, request -> request.path().isEmpty()))
        .hasMessageContaining("broke");
    assertThat(b.zfs("list", "-t", "snapshot")).contains(b.set.name() + "/p@ssyncd-7-3");

    b.goLive(2);

    assertThat(b.file("p/text")).hasContent("p");
    assertThat(b.file("new")).doesNotExist();
  }

  @Test
  void childrenArePulledAtOnce() throws IOException {
    children("p", "q");
    Snapshot third = a.snapshot(3);
    AtomicInteger begun = new AtomicInteger();

    b.pull(
        a,
        3,
        request -> {
          begun.incrementAndGet();
          await().until(() -> begun.get() >= 2);
          return false;
        });

    assertThat(b.driver.snapshots()).contains(third);
  }

  @Test
  void anEarlierCommonSnapshotSavesAFullCopy() throws IOException {
    children("p");
    a.snapshot(3);
    b.pull(a, 3);
    Snapshot fourth = a.snapshot(4);
    a.zfs("destroy", "-r", a.set.live() + "@ssyncd-7-3");

    b.killedAfterEachCommand(() -> b.pull(a, 4, request -> request.base().isEmpty()));

    assertThat(b.driver.snapshots()).contains(fourth);
    assertThat(b.zfs("list", "-t", "snapshot")).contains(b.set.name() + ".lost-7/p@ssyncd-7-3");
  }

  @Test
  void whatSomebodyWroteIntoACopyIsKept() throws IOException {
    String copy = b.set.copies() + "/" + b.set.name();
    b.zfs("set", "readonly=off", copy);
    Files.writeString(b.inCopies(b.set.name(), "text"), "by hand");
    b.zfs("unmount", copy);
    a.snapshot(2);

    b.pull(a, 2);

    b.goLive(2);
    assertThat(b.file("text")).hasContent("one");
    assertThat(b.inCopies(b.set.name() + ".lost-7", "text")).hasContent("by hand");
  }

  @Test
  void aMountPointTravelsAndSnapshotsOfOthersStay() throws IOException {
    Path elsewhere = b.host.mount().resolve("elsewhere");
    a.driver.takeDown(EPOCH);
    a.zfs("set", "mountpoint=" + elsewhere, a.set.live());
    a.zfs("snapshot", a.set.live() + "@mine");
    a.snapshot(2);

    b.pull(a, 2);
    a.driver.prune(Set.of(generation(1)), Set.of());

    assertThat(b.host.seen(elsewhere).resolve("text")).doesNotExist();
    b.goLive(2);
    assertThat(b.host.seen(elsewhere).resolve("text")).hasContent("one");
    assertThat(a.zfs("list", "-t", "snapshot")).contains(a.set.live() + "@mine");
  }

  @Test
  void nothingIsSentThatWasNotOffered() throws IOException {
    Offer offer = a.driver.offer(generation(1));
    for (Offer.Request request :
        List.of(
            new Offer.Request("/../copies", "", ""),
            new Offer.Request("", "1", ""),
            new Offer.Request("", "", "-R"))) {
      assertThatThrownBy(() -> offer.send(request, OutputStream.nullOutputStream()))
          .isInstanceOfSatisfying(
              DataException.class,
              e -> assertThat(DataException.reasonOf(e)).isEqualTo(DataException.Reason.REFUSED));
    }
  }
}
