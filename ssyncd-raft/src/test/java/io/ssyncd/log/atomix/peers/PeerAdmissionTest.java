package io.ssyncd.log.atomix.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Audience;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.net.NetworkFaultInjector;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.net.TransportIdentity;
import io.ssyncd.log.atomix.net.TransportIdentity.MemberEndpoint;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.roster.Membership;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Neither the transport nor the prober is started, so no address is contacted. */
class PeerAdmissionTest {
  private static final MemberAddress A = new MemberAddress("127.0.0.1", 1);
  private static final MemberAddress B = new MemberAddress("127.0.0.1", 2);

  @TempDir Path directory;

  @Test
  void soleVoterAdmitsNoReportedList() {
    LogConfig config =
        new LogConfig(
            "a",
            directory,
            "test",
            new TreeMap<>(Map.of("a", A)),
            Duration.ofSeconds(1),
            Duration.ofMillis(100),
            Durability.OS);
    Transport transport =
        new Transport(
            new TransportIdentity(
                "test",
                "a",
                Map.of("a", new MemberEndpoint(A.host(), A.port())),
                null,
                Audience.OPERATOR),
            List.of(),
            NetworkFaultInjector.ALLOW_ALL);
    ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
    try {
      RaftPeerProber prober =
          new RaftPeerProber(config, transport, new FlushMonitor(() -> 0), thread);
      PeerAdmission admission =
          new PeerAdmission(config, new Membership(config), transport, prober);
      MemberList newer = new MemberList(9, new TreeMap<>(Map.of("a", A, "b", B)));

      admission.onListReported("b", newer, List.of("a"));
      assertThat(admission.admitted()).containsOnlyKeys("a");

      admission.onListReported("b", newer, List.of("a", "c"));
      assertThat(admission.admitted()).containsOnlyKeys("a", "b");
    } finally {
      thread.shutdownNow();
      transport.stop(Duration.ofSeconds(5));
    }
  }
}
