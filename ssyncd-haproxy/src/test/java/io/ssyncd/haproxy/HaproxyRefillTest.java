package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.node.FencedException;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.SessionSink;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Fills a real HAProxy with more entries than ssyncd writes in their exact order. */
@Tag("haproxy")
class HaproxyRefillTest extends HaproxyFixture {
  private static final int ENTRIES = 104_000;

  /** Starts an empty HAProxy, and commits entries of which each is 10 ms newer than the last. */
  private Balancer startAndCommitEntries(String size) throws IOException {
    useAdminSocket = true;
    Balancer standby = start(sticky("type string len 32 size " + size + " expire 1h"));
    await(() -> standby.link().tables() != null);
    TableLayout layout = standby.link().tables().layout(SHOP);
    long firstMs = System.currentTimeMillis() - 10L * ENTRIES;
    for (int i = 0; i < ENTRIES; i++) {
      StickEntry entry =
          new StickEntry(
              key("k" + i),
              layout,
              firstMs + 10L * i,
              Bytes.utf8(serverOf(i)),
              new long[layout.valueCount]);
      cluster.applyAsIfCommittedByAnotherMember(new Mutation.Put(StickEntryCodec.encode(entry)));
    }
    return standby;
  }

  private static String serverOf(int entry) {
    return List.of("a", "b", "c").get(entry % 3);
  }

  private void writeFirstHalf(Balancer standby) {
    WriteOrder.Fence fence = () -> standby.link().tables().size() < ENTRIES / 2;
    assertThatThrownBy(
            () -> standby.write(WriteOrder.ofStandbySync(cluster.table(), Set.of(), fence)))
        .isInstanceOf(FencedException.class);
  }

  private static String show(Balancer standby, String cookie) throws IOException {
    return standby.haproxy.command("show table shop key " + cookie);
  }

  private static void assertServersFrom(int first, Balancer standby) throws IOException {
    for (int i = first; i < ENTRIES; i += 997) {
      assertThat(show(standby, "k" + i)).contains("server_key=" + serverOf(i));
    }
  }

  @Test
  void interruptedRefillContinuesWithTheNewerEntriesAndRespectsChanges() throws Exception {
    Balancer standby = startAndCommitEntries("1m");
    writeFirstHalf(standby);
    assertThat(standby.endpoint.sink().isUnwritten()).isTrue();
    await(() -> show(standby, "k0").contains("server_key=a"));
    assertThat(show(standby, "k100000")).doesNotContain("k100000");
    String server = standby.haproxy.visit(List.of("newcomer")).get(0);
    awaitRecords(ENTRIES + 1);
    cluster.applyAsIfCommittedByAnotherMember(new Mutation.Delete(key("k0")));

    SessionSink sink = standby.endpoint.sink();
    WriteOrder.Fence sendsMissingEntriesFirst =
        () ->
            sink.left().orElseThrow() > ENTRIES / 3
                || standby.link().tables().size() > ENTRIES * 0.9;
    ScopeReport report =
        standby.write(
            WriteOrder.ofStandbySync(cluster.table(), Set.of(), sendsMissingEntriesFirst));

    assertThat(report.complete()).isTrue();
    assertThat(report.applied() + report.unchanged()).isEqualTo(ENTRIES);
    assertThat(show(standby, "k0")).doesNotContain("server_key=a");
    assertThat(show(standby, "newcomer")).contains("server_key=" + server);
    assertServersFrom(1, standby);
  }

  @Test
  void writeToALiveProxySkipsARecordThatIsDeletedMeanwhile() throws Exception {
    Balancer balancer = startAndCommitEntries("1m");
    String newest = "k" + (ENTRIES - 1);
    WriteOrder.Fence deletesTheNewest =
        () -> {
          if (balancer.link().tables().size() > 0 && cluster.table().get(key(newest)) != null) {
            cluster.applyAsIfCommittedByAnotherMember(new Mutation.Delete(key(newest)));
          }
          return true;
        };

    balancer.write(
        WriteOrder.ofStandbySyncToLiveProxy(cluster.table(), Set.of(), deletesTheNewest));

    assertThat(show(balancer, "k" + (ENTRIES - 2))).contains("server_key=");
    assertThat(show(balancer, newest)).doesNotContain("server_key=");
  }

  @Test
  void smallTableGetsTheNewestEntries() throws Exception {
    Balancer standby = startAndCommitEntries("20000");

    assertThat(standby.sync().refused()).isGreaterThanOrEqualTo(ENTRIES - 20_000);

    assertServersFrom(ENTRIES - 19_000, standby);
  }

  /** With plain peers, such reloads have emptied tables: github.com/haproxy/haproxy/issues/1216. */
  @Test
  void reloadsInQuickSuccessionDuringARefillLoseNoEntry() throws Exception {
    Balancer standby = startAndCommitEntries("1m");
    writeFirstHalf(standby);

    for (int i = 0; i < 4; i++) {
      standby.haproxy.reload();
    }

    await(() -> standby.sync().complete() && standby.haproxy.entryCount("shop") == ENTRIES);
    assertServersFrom(0, standby);
  }
}
