package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.session.Bytes;
import io.ssyncd.testkit.ExternalCommand;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;

/** Root in an unprivileged container may use nftables, but may not force socket buffer sizes. */
@EnabledIf("io.ssyncd.testkit.NetworkNamespace#isRunningAsRoot")
@Tag("nftables")
class UserNamespaceTest {
  private static final int NFNLGRP_NFTABLES = 7;

  /**
   * At 36 bytes or more each, this many elements exceed the 64 KiB that can be sent without
   * enlarging the socket buffer.
   */
  private static final int ELEMENTS = 2_500;

  /** The main class of the child JVM that runs inside the user namespace. */
  static final class Container {
    private Container() {}

    public static void main(String... args) throws Exception {
      try (NetlinkSocket events = new NetlinkSocket();
          NftMaps maps = new NetlinkNftMaps()) {
        events.joinMulticastGroup(NFNLGRP_NFTABLES, 4 * 1024 * 1024);
        String rules =
            "add table ip shop; add map ip shop clients { type ipv4_addr : mark; timeout 2m; }";
        ExternalCommand.run(List.of("nft", rules)).assertSuccess();
        assertThat(events.awaitEvents().next()).as("the change of rules is reported").isTrue();

        MapShape map = maps.find("ip shop clients").orElseThrow();
        long endMs = System.currentTimeMillis() + 100_000;
        List<Element> batch =
            IntStream.range(0, ELEMENTS)
                .mapToObj(i -> Bytes.of(ByteBuffer.allocate(Integer.BYTES).putInt(i).array()))
                .map(key -> new Element(key, key, 0, endMs))
                .toList();
        assertThat(maps.write(map, List.of(), batch)).isEmpty();
        System.out.println(maps.get(map, batch.stream().map(Element::key).toList()).size());
      }
    }
  }

  @Test
  void netfilterEventsAndLargeMapWritesWorkInsideUserNamespace() {
    assumeTrue(
        ExternalCommand.run(List.of("unshare", "-Urn", "true")).exitCode() == 0, "user namespaces");
    String java = ProcessHandle.current().info().command().orElseThrow();
    String classPath = System.getProperty("java.class.path");

    ExternalCommand.ExitCodeAndOutput result =
        ExternalCommand.run(
            List.of("unshare", "-Urn", java, "-cp", classPath, Container.class.getName()));

    assertThat(result.assertSuccess().stdout()).isEqualTo(ELEMENTS + "\n");
  }
}
