package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.ssyncd.session.Bytes;
import io.ssyncd.testkit.NetworkNamespace;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;

/** Tests writing, listing, looking up and deleting a map element on a real kernel. */
@EnabledIf("io.ssyncd.testkit.NetworkNamespace#isRunningAsRoot")
class NftMapsTest {
  @Test
  void anElementIsWrittenFoundAndDeleted() throws Exception {
    try (NetworkNamespace namespace = NetworkNamespace.create()) {
      namespace.run("nft", "add table inet shop");
      namespace.run("nft", "add map inet shop clients { type ipv4_addr : mark; timeout 2m; }");
      try (NftMaps maps = namespace.callInNamespace(HostMaps::open)) {
        MapShape clients = maps.find("inet shop clients").orElseThrow();
        assertThat(maps.all()).containsExactly(clients);
        assertThat(clients.objection()).isEmpty();

        Bytes key = Bytes.of(new byte[] {10, 1, 0, 7});
        Bytes absent = Bytes.of(new byte[] {10, 1, 0, 8});
        Bytes data = Bytes.of(new byte[] {0, 2, 0, 0});
        Element element = new Element(key, data, 0, System.currentTimeMillis() + 100_000);
        assertThat(maps.write(clients, List.of(), List.of(element))).isEmpty();

        List<Element> listed = new ArrayList<>();
        maps.list(clients, listed::add);
        assertThat(listed).hasSize(1);
        Element there = listed.get(0);
        assertThat(there.key()).isEqualTo(key);
        assertThat(there.data()).isEqualTo(data);
        assertThat(there.endMs()).isCloseTo(element.endMs(), within(10_000L));
        assertThat(maps.get(clients, List.of(absent, key))).hasSize(1);

        assertThat(maps.write(clients, List.of(), List.of(element)))
            .containsExactly(new Refusal(key, Refusal.Why.THERE));
        assertThat(maps.write(clients, List.of(key, absent), List.of()))
            .containsExactly(new Refusal(absent, Refusal.Why.GONE));
        assertThat(maps.write(clients, List.of(key), List.of())).isEmpty();
        assertThat(maps.get(clients, List.of(absent, key))).isEmpty();
      }
    }
  }
}
