package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.Farms;
import io.ssyncd.system.JsonSchema;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Checks that running daemons reload a changed configuration file without losing sessions. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("commands")
class ReloadTest {
  private static final String FARM_2 = "      \"f2\" {";

  @TempDir Path dir;

  @Test
  void reloadAppliesReloadableSettingsAndListsThoseNeedingRestart() throws Exception {
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .addFarm("f1", Farms.ONE_SERVICE)
            .addFarm("f2", Farms.ONE_SERVICE);
    try (DaemonCluster cluster = spec.build()) {
      for (TestClusterMember each : cluster.members()) {
        // Farm f2 stays commented out until the reload below.
        each.replaceInConfigFile(FARM_2, "#" + FARM_2);
      }
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", 50);
      leader.pound("f2").simulateClientRequests("early-", 20);
      cluster.awaitSessionCount("f1", 50);
      assertThat(leader.runCtl("reload").assertSuccess().stdout())
          .startsWith("No settings have changed.\n");

      Path hook = hook();
      for (TestClusterMember each : cluster.members()) {
        each.replaceInConfigFile("#" + FARM_2, FARM_2);
        each.replaceInConfigFile(
            "recent { enabled = false }",
            "recent { enabled = false }\nhooks { any = \""
                + hook
                + "\" }\nhttp.thinning.fraction = 10\npromotion.deadline = 7 s");
        ExternalCommand.ExitCodeAndOutput result =
            each.runCtl("-o", "json", "reload").assertSuccess();
        JsonSchema.of("reload").assertValid(new ObjectMapper().readTree(result.stdout()));
        assertThat(result.stdout())
            .contains("hooks.any", "http.farms.f2", "http.thinning.fraction");
        assertThat(each.runCtl("reload").assertSuccess().stdout())
            .startsWith("needs a restart: promotion.deadline\n");
      }
      cluster.awaitSessionCount("f2", 20);
      cluster.awaitSessionCount("f1", 50);

      leader.runCtl("switch", "backup").assertSuccess();
      TestClusterMember next = cluster.awaitLeader();
      cluster.awaitThat("the hook is run", () -> Files.exists(dir.resolve(next.name() + ".heard")));
      cluster.awaitSessionCount("f1", 50);

      next.replaceInConfigFile("promotion.deadline = 7 s", "promotion.deadline = soon");
      ExternalCommand.ExitCodeAndOutput refused = next.runCtl("reload");
      assertThat(refused.exitCode()).isEqualTo(78);
      assertThat(refused.stderr()).contains("ssyncd.conf:", "promotion.deadline");
    }
  }

  private Path hook() throws IOException {
    Path file =
        Files.writeString(dir.resolve("hook"), "#!/bin/sh\n: > " + dir + "/$SSYNCD_NODE.heard\n");
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
  }
}
