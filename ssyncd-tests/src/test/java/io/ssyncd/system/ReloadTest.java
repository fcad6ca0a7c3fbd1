package io.ssyncd.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A changed configuration file is taken by daemons that run, and costs no session. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("long")
class ReloadTest {
  private static final String FARM_2 = "      \"f2\" {";

  @TempDir Path dir;

  @Test
  void whatCanChangeDoesAndTheRestIsNamed() throws Exception {
    ClusterSpec spec =
        ClusterSpec.in(dir).farm("f1", Farms.ONE_SERVICE).farm("f2", Farms.ONE_SERVICE);
    try (Cluster cluster = spec.build()) {
      for (Member each : cluster.members()) {
        each.reconfigure(FARM_2, "#" + FARM_2); // for now
      }
      Member leader = cluster.startPounds().start().awaitLeader();
      leader.pound("f1").traffic("client-", 50);
      leader.pound("f2").traffic("early-", 20);
      cluster.awaitSessions("f1", 50);
      assertThat(leader.ctl("reload").ok().out()).startsWith("No settings have changed.\n");

      Path hook = hook();
      for (Member each : cluster.members()) {
        each.reconfigure("#" + FARM_2, FARM_2);
        each.reconfigure(
            "recent { enabled = false }",
            "recent { enabled = false }\nhooks { any = \""
                + hook
                + "\" }\nhttp.thinning.fraction = 10\npromotion.deadline = 7 s");
        Command.Result answer = each.ctl("-o", "json", "reload").ok();
        JsonSchema.of("reload").check(new ObjectMapper().readTree(answer.out()));
        assertThat(answer.out()).contains("hooks.any", "http.farms.f2", "http.thinning.fraction");
        assertThat(each.ctl("reload").ok().out())
            .startsWith("needs a restart: promotion.deadline\n");
      }
      cluster.awaitSessions("f2", 20);
      cluster.awaitSessions("f1", 50);

      leader.ctl("switch", "backup").ok();
      Member next = cluster.awaitLeader();
      cluster.awaitThat("the hook is run", () -> Files.exists(dir.resolve(next.name() + ".heard")));
      cluster.awaitSessions("f1", 50);

      next.reconfigure("promotion.deadline = 7 s", "promotion.deadline = soon");
      Command.Result refused = next.ctl("reload");
      assertThat(refused.exit()).isEqualTo(78);
      assertThat(refused.err()).contains("ssyncd.conf:", "promotion.deadline");
    }
  }

  private Path hook() throws IOException {
    Path file =
        Files.writeString(dir.resolve("hook"), "#!/bin/sh\n: > " + dir + "/$SSYNCD_NODE.heard\n");
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
  }
}
