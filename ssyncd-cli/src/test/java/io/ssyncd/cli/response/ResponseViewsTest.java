package io.ssyncd.cli.response;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.cli.response.RecordResponses.ClearResponse;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class ResponseViewsTest {
  private static JsonNode json(String text) throws IOException {
    return new ObjectMapper().readTree(text.replace('\'', '"'));
  }

  @Test
  void missingStatusFieldsHaveDefaults() throws IOException {
    StatusResponse status = ResponseJson.read(json("{}"), StatusResponse.class);
    assertThat(status.leader()).isEmpty();
    assertThat(status.term()).isZero();
    assertThat(status.quorum()).isFalse();
    assertThat(status.stateSince()).isEmpty();
    assertThat(status.members()).isEmpty();
    assertThat(status.extras().materialise().sinks()).isEmpty();
    assertThat(status.sessions()).isEmpty();
    assertThat(status.keepalived().vip()).isEqualTo("unwatched");
    assertThat(status.datasets()).isEmpty();
  }

  @Test
  void memberDefaultsToVoterWhenOlderDaemonOmitsFields() throws IOException {
    MemberView member =
        ResponseJson.read(json("{'name':'lb1','state':null,'lagMs':null}"), MemberView.class);
    assertThat(member.isVoter()).isTrue();
    assertThat(member.readiness()).isEmpty();
    assertThat(member.readinessPerComponent()).isEmpty();
    assertThat(member.state()).isEmpty();
    assertThat(member.lagMs()).isEmpty();
  }

  @Test
  void doesNotMistakeJsonNullLeaderForMemberNamedNull() throws IOException {
    ClusterView cluster =
        ResponseJson.read(
            json("{'leader':null,'members':[{'name':'null'}]}"), StatusResponse.class);
    assertThat(cluster.isLeader(cluster.members().get(0))).isFalse();
  }

  @Test
  void distinguishesRedactedSessionKeyFromAbsentKeyField() throws IOException {
    RecordView hidden = new RecordView(json("{'key':null}"));
    assertThat(hidden.hasKey()).isTrue();
    assertThat(hidden.isKeyHidden()).isTrue();
    assertThat(hidden.hasVisibleKey()).isFalse();

    RecordView keyless = new RecordView(json("{}"));
    assertThat(keyless.hasKey()).isFalse();
    assertThat(keyless.isKeyHidden()).isFalse();
  }

  @Test
  void listsDeletionCountsPerTableInResponseOrder() throws IOException {
    assertThat(ResponseJson.read(json("{'emptied':{'z':2,'a':1}}"), ClearResponse.class).emptied())
        .containsExactly(entry("z", 2), entry("a", 1));
  }
}
