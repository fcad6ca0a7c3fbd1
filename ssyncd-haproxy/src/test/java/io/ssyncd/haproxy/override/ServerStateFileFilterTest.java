package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.admin.AdminSocket;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ServerStateFileFilterTest {
  private static final AdminSocket.ProcessInfo NEW =
      new AdminSocket.ProcessInfo(Instant.EPOCH, Duration.ofMillis(200), false);

  private static ServerRow row(String name, int adminState, long age) {
    return new ServerRow("shop", name, "", adminState, "1", "1", age, false, "", false);
  }

  private static boolean isMaintenanceFromFile(long ageOfOtherServer) {
    ServerRow inMaintenance = row("a", 1, 0);
    return new ServerStateFileFilter(Set.of("shop"), List.of(row("a", 0, 50), row("b", 0, 900)))
        .forFirstRead(List.of(inMaintenance, row("b", 0, ageOfOtherServer)), NEW)
        .test(inMaintenance, ServerSetting.STATE);
  }

  @Test
  void aCommandRightAfterAReloadCountsUnlessTheFileIsOutdated() {
    assertThat(isMaintenanceFromFile(0)).as("without a file").isFalse();
    assertThat(isMaintenanceFromFile(899)).as("with a file that the reload saved").isFalse();
    assertThat(isMaintenanceFromFile(600)).as("with an older file").isTrue();
  }

  @Test
  void aWeightCountsInABackendThatDoesNotUseTheFile() {
    ServerRow changed = new ServerRow("api", "a", "", 0, "5", "1", 0, false, "", false);
    assertThat(
            new ServerStateFileFilter(Set.of("shop", "api"), List.of())
                .forFirstRead(List.of(changed, row("b", 0, 600)), NEW)
                .test(changed, ServerSetting.WEIGHT))
        .isFalse();
  }
}
