package io.ssyncd.daemon.control.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.JsonText;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class PrivateTextTest {
  @Test
  void stripsMessagesButLeavesFileContentsIntact() throws IOException {
    String json = "{\"sets\":[{\"why\":\"no: %s\",\"lines\":[\"+[private] # share\"],\"n\":1}]}";
    ObjectNode response = (ObjectNode) JsonText.parse(json.formatted("[private] hunter2"));

    assertThat(JsonText.serialize(PrivateText.strip(response)))
        .isEqualTo(json.formatted("(left out)"));
  }
}
