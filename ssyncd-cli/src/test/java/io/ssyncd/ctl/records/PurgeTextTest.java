package io.ssyncd.ctl.records;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.cli.JsonText;
import io.ssyncd.cli.response.PurgeResponse;
import io.ssyncd.cli.response.ResponseJson;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class PurgeTextTest {
  @Test
  void listsPurgedRecordCountsAndMembers() throws IOException {
    assertThat(
            PurgeCommand.formatResult(
                ResponseJson.read(
                    JsonText.parse(
                        "{\"result\":\"done\",\"scopes\":[{\"kind\":\"http\",\"scope\":\"f1\","
                            + "\"records\":2},{\"kind\":\"recent\",\"scope\":\"T1\",\"records\":1}],"
                            + "\"members\":{\"done\":[\"lb1\",\"lb2\"],\"open\":[],\"away\":[]}}"),
                    PurgeResponse.class)))
        .isEqualTo(
            "purged 3 records: http f1 2, recent T1 1\n" + "Erased from disk on: lb1, lb2\n");
  }

  @Test
  void purgeReportListsMembersThatHaveNotErasedRecords() throws IOException {
    assertThat(
            PurgeCommand.formatResult(
                ResponseJson.read(
                    JsonText.parse(
                        "{\"result\":\"incomplete\",\"scopes\":[],"
                            + "\"members\":{\"done\":[\"lb1\"],\"open\":[\"lb2\"],\"away\":[\"lb3\"]}}"),
                    PurgeResponse.class)))
        .isEqualTo(
            "purged 0 records\n"
                + "Erased from disk on: lb1\n"
                + "NOT YET erased from disk on these members (rerun purge to check again): lb2\n"
                + "NOT ERASED on these unreachable members (the purge continues when they return):"
                + " lb3\n");
  }

  @Test
  void namesTheTablesThatKeepAnEntryWithTheCausesAndTheEffect() throws IOException {
    String json =
        """
        {"result":"done","zeroed":[
          {"table":"haproxy bans","undeletableKey":false,"withoutAdminSocket":["lb2"]},
          {"table":"haproxy tls","undeletableKey":true,"withoutAdminSocket":["lb2"]}]}
        """;

    assertThat(
            PurgeCommand.formatResult(ResponseJson.read(JsonText.parse(json), PurgeResponse.class)))
        .isEqualTo(
            """
            purged 0 records
            HAProxy CANNOT DELETE a binary key, an empty key or a key with a line break from: \
            haproxy tls
            The admin socket is not usable on lb2, so HAProxy CANNOT DELETE there from: \
            haproxy bans, haproxy tls
            ssyncd sets such an entry to zero instead. It selects no server, but in_table can \
            match it until it expires, or forever if the table has no expire.
            """);
  }

  @Test
  void warnsThatIncompletelyPurgedRecordsWillReplicateAgain() throws IOException {
    assertThat(
            PurgeCommand.formatResult(
                ResponseJson.read(
                    JsonText.parse(
                        "{\"result\":\"incomplete\",\"scopes\":[{\"kind\":\"custom\","
                            + "\"scope\":\"cellar\",\"records\":1}],\"stays\":[\"custom cellar\"],"
                            + "\"members\":{\"done\":[\"lb1\"],\"open\":[],\"away\":[]}}"),
                    PurgeResponse.class)))
        .isEqualTo(
            "purged 1 record: custom cellar 1\n"
                + "Erased from disk on: lb1\n"
                + "NOT REMOVED from these local tables, so the records will be replicated again:"
                + " custom cellar\n");
  }
}
