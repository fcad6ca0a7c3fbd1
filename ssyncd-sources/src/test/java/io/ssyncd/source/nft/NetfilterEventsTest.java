package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import io.ssyncd.testkit.NetworkNamespace;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIf;

/** Tests that a listener is notified of new connections and of rule changes by other processes. */
@EnabledIf("io.ssyncd.testkit.NetworkNamespace#isRunningAsRoot")
@Timeout(30)
@Tag("nftables")
@Tag("short")
class NetfilterEventsTest {
  private static final Bytes LOCAL = Bytes.of(new byte[] {127, 0, 0, 1});
  private static final Bytes LOCAL6 =
      Bytes.of(new byte[] {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});

  private final BlockingQueue<Object> events = new LinkedBlockingQueue<>();

  private final NetfilterEvents.Listener listener =
      new NetfilterEvents.Listener() {
        @Override
        public void newFlow(Flow flow) {
          events.add(flow);
        }

        @Override
        public void rulesChanged() {
          events.add("rules");
        }

        @Override
        public void eventsLost() {
          events.add("lost");
        }

        @Override
        public void unavailable(String why) {
          events.add(why);
        }
      };

  @Test
  void reportsOnlyNewConnectionsAndRuleChanges() throws Exception {
    try (NetworkNamespace namespace = NetworkNamespace.create();
        NftMaps maps = namespace.callInNamespace(HostMaps::open);
        NetfilterEvents unused = namespace.callInNamespace(() -> new NetfilterEvents(listener))) {
      // Change the rules until the first event arrives, which proves that the listener has
      // subscribed.
      while (events.isEmpty()) {
        namespace.run("nft", "add table inet shop; delete table inet shop");
      }
      namespace.run(
          "nft",
          """
          add table inet shop
          add map inet shop clients { type ipv4_addr : mark; timeout 2m; }
          add chain inet shop in { type filter hook input priority 0; }
          add rule inet shop in ct state new
          """);
      namespace.sendUdpPacketsToSelf("127.0.0.1", 1);
      Object next = events.take();
      while (!(next instanceof Flow)) {
        next = events.take();
      }

      MapShape clients = maps.find("inet shop clients").orElseThrow();
      Element element = new Element(LOCAL, LOCAL, 0, System.currentTimeMillis() + 60_000);
      assertThat(maps.write(clients, List.of(), List.of(element))).isEmpty();

      namespace.sendUdpPacketsToSelf("127.0.0.1", 1);
      Flow flow = (Flow) events.take();
      assertThat(flow).isEqualTo(new Flow(LOCAL, LOCAL, 17, flow.sourcePort(), 9));
      assertThat(flow.sourcePort()).isPositive();
      namespace.sendUdpPacketsToSelf("::1", 1);
      assertThat(((Flow) events.take()).source()).isEqualTo(LOCAL6);
    }
  }
}
