package io.ssyncd.ctl.view;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.ssyncd.cli.StatusSummary;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.WarningView;
import io.ssyncd.node.Warning;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class WarningsTextTest {
  private static Warning warning(String code, String text, String member, String subject) {
    return new Warning(code, text, Map.of("member", member, "subject", subject));
  }

  private static JsonNode json(String text) throws IOException {
    return new ObjectMapper().readTree(text.replace('\'', '"'));
  }

  @Test
  void groupsRelatedNftablesWarningsUnderOneAdviceLine() {
    List<Warning> warnings =
        List.of(
            warning("not-ready", "lb1 is not ready", "lb1", "nft"),
            warning("sink-partial", "100 were refused", "lb1", "nft"),
            warning("nft-map-missing", "no map clients", "lb1", "nft"),
            warning("nft-map-missing", "no set backends", "lb1", "nft"),
            warning("not-ready", "lb2 is not ready", "lb2", "nft"));

    assertThat(render(ResponseJson.writeValue(warnings.stream().map(WarningView::of).toList())))
        .isEqualTo(
            """

            ! nft-map-missing: no map clients
              + nft-map-missing: no set backends
              + not-ready: lb1 is not ready
              + sink-partial: 100 were refused
              -> Load the rules with nft -f FILE. Compare nft list maps with nft.maps.
            ! not-ready: lb2 is not ready
              -> On that member, load the nftables rules; check ip_forward and nft.enabled.
            """);
  }

  @Test
  void groupsWarningsByCode() throws IOException {
    JsonNode warnings =
        json(
            "[{'code':'lag','text':'lb2','advice':'Check the load.'},"
                + "{'code':'sink-failed','text':'x','advice':'Check the proxy.'},"
                + "{'code':'lag','text':'lb3','advice':'Check the load.'}]");

    assertThat(render(warnings))
        .isEqualTo(
            """

            ! lag: lb2
              + lag: lb3
              -> Check the load.
            ! sink-failed: x
              -> Check the proxy.
            """);
  }

  @Test
  void showsAdviceSentByANewerDaemon() throws IOException {
    assertThat(render(json("[{'code':'later','text':'x','advice':'Do this.'}]")))
        .isEqualTo("\n! later: x\n  -> Do this.\n");
  }

  @Test
  void maintenanceCountExcludesUnreachableMembers() throws IOException {
    String status =
        "{'quorum':true,'members':[{'name':'a','reachable':true},{'name':'b','reachable':true},"
            + "{'name':'c','reachable':false}],'warnings':[{'code':'out-of-service','text':''%s}]}";

    assertThat(
            StatusSummary.describeQuorum(
                ResponseJson.read(
                    json(status.formatted(",'fields':{'member':'b'}")), StatusResponse.class)))
        .endsWith("1 in maintenance mode");
    assertThat(
            StatusSummary.describeQuorum(
                ResponseJson.read(
                    json(status.formatted(",'fields':{'member':'c'}")), StatusResponse.class)))
        .doesNotContain("maintenance");
  }

  private static String render(JsonNode warnings) {
    return WarningsText.format(
        ResponseJson.read(
                JsonNodeFactory.instance.objectNode().set("warnings", warnings),
                StatusResponse.class)
            .warnings());
  }
}
