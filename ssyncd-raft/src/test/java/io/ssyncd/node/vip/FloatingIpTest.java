package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.vip.FloatingIp.Move;
import java.util.List;
import org.junit.jupiter.api.Test;

class FloatingIpTest {
  private static Move parse(String line) {
    return FloatingIp.parse(List.of(line), 1_000, /* isStatic= */ false);
  }

  @Test
  void aMoveIsPendingUntilItsFirstCallEnds() {
    assertThat(List.of(parse("999 backup 30 0 0 900 900 "), parse("999 moving 30 0 0 999 999 ")))
        .containsOnly(new Move(30_000, true, ""));
    assertThat(parse("999 moved 30 0 0 990 1002 ")).isEqualTo(new Move(30_000, false, ""));
  }

  @Test
  void aFailureNamesTheExitCodeOrTheTimeLimit() {
    assertThat(parse("999 failed 30 22 1 990 1001 ").failure()).endsWith("exited with 22");
    assertThat(parse("999 failed 30 124 1 960 1001 ").failure()).endsWith("within 30 s");
  }

  @Test
  void theFileOfAScriptThatNoLongerRunsIsIgnored() {
    assertThat(
            List.of(
                parse("980 failed 30 22 1 900 982 "), parse("5000 moving 30 0 0 1 1 "), parse("")))
        .containsOnly(Move.NONE);
  }

  @Test
  void aStaticFloatingIpNeedsTheScript() {
    assertThat(FloatingIp.parse(List.of(), 1_000, /* isStatic= */ true).failure())
        .isEqualTo("keepalived does not run ssyncd-floating-ip");
  }
}
