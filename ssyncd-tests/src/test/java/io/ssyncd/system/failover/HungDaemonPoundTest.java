package io.ssyncd.system.failover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatorSessionType;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.PoundProcess;
import io.ssyncd.testkit.RealPound;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that Pound keeps serving while its daemon hangs, and that no session is lost. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("pound")
class HungDaemonPoundTest {
  private static final String FARM = "shop";

  /** Pound's socket holds the events of about 280 sessions. */
  private static final int SESSIONS = 600;

  @TempDir Path dir;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void poundServesWhileTheDaemonIsSuspended(boolean real) throws Exception {
    assumeTrue(!real || RealPound.unavailableReason().isEmpty(), "needs a real Pound");
    // The real Pound gets a server on a free port, and the simulator connects to none.
    List<Farm.SimulatedBackend> backends =
        List.of(Farm.SimulatedBackend.of("127.0.0.1", real ? 0 : 9001));
    Farm.SimulatedService service =
        new Farm.SimulatedService("s", SimulatorSessionType.HEADER, "X-Session", 600, backends);
    Farm farm =
        new Farm(FARM, List.of(new Farm.SimulatedListener("127.0.0.1", 0, List.of(service))));
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).setMemberNames("lb1").addFarm(farm).build()) {
      TestClusterMember member = cluster.member("lb1");
      Path directory = member.poundSocket(FARM).getParent();
      try (PoundProcess pound =
          real
              ? PoundProcess.startReal(directory, farm)
              : PoundProcess.startSimulator(directory, farm)) {
        cluster.start().awaitLeader();
        logIn(pound, "before", 1);
        cluster.awaitSessionCount(FARM, 1);

        for (int hang = 1; hang <= 2; hang++) {
          member.suspend();
          logIn(pound, "hang" + hang, SESSIONS);
          member.resume();
          cluster.awaitSessionCount(FARM, 1 + hang * SESSIONS);
        }
        logIn(pound, "after", 1);
        cluster.awaitSessionCount(FARM, 2 + 2 * SESSIONS);

        member.suspend();
        logIn(pound, "last", SESSIONS);
        List<ProcessHandle> drain =
            ProcessHandle.of(member.daemonProcess().pid()).orElseThrow().descendants().toList();
        assertThat(drain).isNotEmpty();
        ProcessHandle.of(member.daemonProcess().pid()).orElseThrow().destroyForcibly();
        cluster.awaitThat(
            "the child processes end with the daemon",
            () -> drain.stream().allMatch(child -> child.info().command().isEmpty()));
      }
    }
  }

  private static void logIn(PoundProcess pound, String prefix, int clients) {
    Assertions.assertTimeoutPreemptively(
        Duration.ofMinutes(1),
        () -> {
          for (int client = 0; client < clients; client++) {
            pound.sendClientRequest(
                0, 0, PoundProcess.encodeSessionKeyAsLatin1(prefix + "-" + client));
          }
        });
  }
}
