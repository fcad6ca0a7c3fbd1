package io.ssyncd.sink.nft;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.FieldType;
import io.ssyncd.source.nft.NftConfig.RecentTables;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests that xt_recent entries are written to nftables maps when a farm migrates from iptables to
 * nftables.
 */
class XtRecentToNftConverterTest extends NftSinkFixture {
  private static final String CLIENTS6 = "inet shop clients6";
  private static final String A = "_shop_0x200_sessions";
  private static final String B = "_shop_0x201_sessions";
  private static final RecentTables TABLES = new RecentTables("_shop_0x*_sessions", 120);

  @BeforeEach
  void configureMigrationFromRecent() {
    kernel.add(shape(CLIENTS6, "2", FieldType.IPV6_ADDR, 0));
    sink = sink(Map.of(), Map.of(CLIENTS, TABLES, CLIENTS6, TABLES));
  }

  private int mark(String address) throws Exception {
    Element element = kernelElement(address);
    return element == null
        ? 0
        : Integer.parseInt(MARK.text(MARK.swapMarks(element.data())).substring(2), 16);
  }

  @Test
  void migratedClientKeepsLatestBackendAndExpiry() throws Exception {
    replicateRecentEntry(A, "10.0.0.1", 50_000);
    replicateRecentEntry(B, "10.0.0.1", 20_000);
    replicateRecentEntry(A, "10.0.0.2", 20_000);
    replicateRecentEntry(B, "10.0.0.2", 50_000);
    replicateRecentEntry(A, "10.0.0.3", 121_000);
    replicateRecentEntry(A, "fd00::1", 20_000);
    replicateRecentEntry("_shop_0xbans_sessions", "10.0.0.4", 1_000);
    replicateRecentEntry("bans", "10.0.0.5", 1_000);

    List<ScopeReport> reports = write(false, WriteOrder.Fence.NONE);

    assertThat(reports).extracting(ScopeReport::applied).containsExactly(2L, 1L);
    assertThat(reports).allMatch(ScopeReport::complete);
    assertThat(reports.get(0).expired()).isEqualTo(1);
    assertThat(mark("10.0.0.1")).isEqualTo(0x201);
    assertThat(kernelElement("10.0.0.1").endMs()).isEqualTo(now + 100_000);
    assertThat(mark("10.0.0.2")).isEqualTo(0x200);
    assertThat(kernel.liveElements(CLIENTS)).hasSize(2);
    assertThat(kernel.liveElements(CLIENTS6)).hasSize(1);
  }

  @Test
  void newerNftElementOverridesMigratedXtRecentEntry() throws Exception {
    replicateRecentEntry(A, "10.0.0.1", 50_000);
    replicateElement("10.0.0.1", 0x201, 90_000);
    replicateRecentEntry(A, "10.0.0.2", 20_000);
    replicateElement("10.0.0.2", 0x201, 90_000);
    replicateRecentEntry(A, "10.0.0.3", 20_000);
    replicateElement("10.0.0.3", 0x201, 90_000);
    deleteReplicatedElement("10.0.0.3");

    write(false, WriteOrder.Fence.NONE);

    assertThat(mark("10.0.0.1")).isEqualTo(0x201);
    assertThat(mark("10.0.0.2")).isEqualTo(0x200);
    assertThat(mark("10.0.0.3")).as("taken out since").isEqualTo(0);
  }

  @Test
  void removesMapElementWhenRecentEntryIsDeleted() throws Exception {
    replicateRecentEntry(A, "10.0.0.1", 20_000);
    write(false, WriteOrder.Fence.NONE);
    assertThat(mark("10.0.0.1")).isEqualTo(0x200);
    cluster.applyAsIfCommittedByAnotherMember(
        new Mutation.Delete(new RecentKey(A, address("10.0.0.1"))));
    assertThat(write(false, WriteOrder.Fence.NONE).get(0).removed()).isEqualTo(1);
    assertThat(mark("10.0.0.1")).isEqualTo(0);
  }

  @Test
  void reportsIpv6EntryThatDoesNotFitAnIpv4Map() throws Exception {
    sink = sink(Map.of(), Map.of(CLIENTS, TABLES));
    replicateRecentEntry(A, "fd00::1", 20_000);
    assertThat(write(false, WriteOrder.Fence.NONE).get(0).examples())
        .singleElement()
        .asString()
        .contains("type-differs: ", "_shop_0x*_sessions", "ipv4_addr", "nft.from-recent");
  }

  @Test
  void writesMigratedXtRecentTableToNftMaps() throws Exception {
    replicateRecentEntry(A, "10.0.0.1", 20_000);
    assertThat(sink.convertsXtRecentTableToNftMap(Scope.table(A))).isTrue();
    assertThat(sink.convertsXtRecentTableToNftMap(Scope.table("bans"))).isFalse();
    assertThat(
            sink.write(
                WriteOrder.ofStandbySync(
                    cluster.table(), Set.of(Scope.table(A)), WriteOrder.Fence.NONE)))
        .extracting(ScopeReport::scope)
        .containsExactly(map(CLIENTS), map(CLIENTS6));
    assertThat(mark("10.0.0.1")).isEqualTo(0x200);
  }
}
