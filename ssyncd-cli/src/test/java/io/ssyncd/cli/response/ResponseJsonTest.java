package io.ssyncd.cli.response;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.cli.response.RecordResponses.ClearResponse;
import io.ssyncd.cli.response.ResponseJson.Inline;
import io.ssyncd.cli.response.ResponseJson.OmitIfDefault;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;

class ResponseJsonTest {
  private static JsonNode json(String text) throws IOException {
    return new ObjectMapper().readTree(text.replace('\'', '"'));
  }

  public record Extra(Optional<Long> first, long second) {}

  public record Sample(
      Optional<String> text,
      @OmitIfDefault Optional<List<String>> list,
      @OmitIfDefault boolean flag,
      @Inline Optional<Extra> extra,
      double share) {}

  /** Renaming or moving a component would change the JSON, on which scripts rely. */
  @ParameterizedTest(name = "{0}")
  @CsvFileSource(resources = "samples.txt", delimiter = '\t', maxCharsPerColumn = 20_000)
  void keepsNamesOrderAndTypesOfFields(String record, String sample) throws Exception {
    Class<? extends Record> type =
        Class.forName("io.ssyncd.cli.response." + record).asSubclass(Record.class);
    assertThat(ResponseJson.write(ResponseJson.read(new ObjectMapper().readTree(sample), type)))
        .hasToString(sample);
  }

  @Test
  void writesEmptyOptionalAsNullUnlessItIsOmittedOrInline() {
    assertThat(ResponseJson.write(ResponseJson.empty(Sample.class)))
        .hasToString("{\"text\":null,\"share\":0.0}");
  }

  @Test
  void writesInlineFieldsInPlaceAndKeepsAnEmptyListThatIsPresent() {
    Sample sample =
        new Sample(
            Optional.of(""),
            Optional.of(List.of()),
            true,
            Optional.of(new Extra(Optional.empty(), 2)),
            1);
    JsonNode json = ResponseJson.write(sample);
    assertThat(json.toString().replace('"', '\''))
        .isEqualTo("{'text':'','list':[],'flag':true,'first':null,'second':2,'share':1.0}");
    assertThat(ResponseJson.read(json, Sample.class)).isEqualTo(sample);
  }

  @Test
  void ignoresFieldsOfNewerDaemon() throws IOException {
    assertThat(ResponseJson.read(json("{'new':{'second':[1]},'second':2}"), Extra.class))
        .isEqualTo(new Extra(Optional.empty(), 2));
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
  void readsMissingFieldsOfAMemberAsEmpty() throws IOException {
    MemberView member =
        ResponseJson.read(json("{'name':'lb1','state':null,'lagMs':null}"), MemberView.class);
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
