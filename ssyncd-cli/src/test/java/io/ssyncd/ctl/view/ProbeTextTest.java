package io.ssyncd.ctl.view;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.StatusResponse;
import org.junit.jupiter.api.Test;

class ProbeTextTest {
  @Test
  void groupsTheBalancersOfEachProbeByState() throws Exception {
    String json =
        """
        {"probes": [
          {"probe": "farm", "member": "lb1", "state": "passing", "detail": ""},
          {"probe": "farm", "member": "lb2", "state": "unchecked", "detail": "only on the VIP"},
          {"probe": "farm", "member": "lb3", "state": "unchecked", "detail": "only on the VIP"},
          {"probe": "shop", "member": "lb1", "state": "failing", "detail": "status 503"},
          {"probe": "shop", "member": "lb2", "state": "not-ready", "detail": "no response"}]}
        """;
    StatusResponse status =
        ResponseJson.read(new ObjectMapper().readTree(json), StatusResponse.class);
    assertThat(ProbeText.summarise(status.probes(), 2))
        .containsExactly(
            "farm passes on lb1; is unchecked on lb2, lb3 (only on the VIP)",
            "shop fails on lb1, lb2");
    assertThat(ProbeText.summarise(status.probes(), 1)).last().asString().startsWith("and 1 more");
  }
}
