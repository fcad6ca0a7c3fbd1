package io.ssyncd.node.warning;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Warning;
import java.util.Map;
import org.junit.jupiter.api.Test;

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
}
