package io.ssyncd.node.warning;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Warning;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClientDataRedactorTest {
  @Test
  void redactedClusterWarningNamesOnlyTheMember() {
    Map<String, String> fields = Map.of("member", "lb3", "subject", "cluster");

    Warning shown =
        ClientDataRedactor.redactForStatusPage(new Warning("member-unreachable", "secret", fields));

    assertThat(shown.text()).contains("(lb3)").doesNotContain("secret");
    assertThat(shown.fields()).isEqualTo(fields);
  }

  @Test
  void redactedWarningNamesMemberAndAffectedFarm() {
    Map<String, String> fields = Map.of("member", "lb3", "subject", "http shop");

    Warning shown =
        ClientDataRedactor.redactForStatusPage(new Warning("sink-failed", "secret", fields));

    assertThat(shown.text()).contains("(lb3, http shop)").doesNotContain("secret");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "exited with code 1",
        "was killed by signal 9",
        "timed out after 50000 ms and was killed with its child processes"
      })
  void stripsProgramOutputThatAnOlderMemberDidNotMark(String end) {
    String failure = "lb2: /usr/sbin/haproxy: the program " + end;

    assertThat(ClientDataRedactor.stripPrivateText(failure + ": stats auth admin:secret"))
        .isEqualTo(failure + ": (left out)");
    assertThat(ClientDataRedactor.stripPrivateText(failure)).isEqualTo(failure);
  }
}
