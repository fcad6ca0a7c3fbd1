package io.ssyncd.ctl.records;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.cli.response.ImportResponse;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.ctl.Main;
import io.ssyncd.ctl.terminal.Terminal;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class ImportProgressPrinterTest {
  /** Regression test: Ctrl-C took ten seconds when the tool had not yet reached a daemon. */
  @Test
  @Timeout(value = 8, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void ctrlCExitsImmediatelyIfImportHasNotStarted() {
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(output, true, StandardCharsets.UTF_8);
    try (ImportProgressPrinter text =
        new ImportProgressPrinter(new Main(out, out, Terminal.current()).context())) {
      text.stopImportOnShutdown();
    }
    assertThat(output.size()).isZero();
  }

  @Test
  void importReportListsRecordCountsRejectionsAndDaemonNotes() throws Exception {
    String json =
        """
        {"version":1,"master":"10.0.0.1:7777","connected":true,"connections":2,"seconds":12,
        "complete":true,"http":{"frames":12,"added":10,"updated":1,"unchanged":0,"thinned":0,
        "older":0,"expired":0,"removed":0,"held":1,"kept":2,"refused":{"ambiguous-id":1}},
        "recent":{"frames":1,"added":1,"refused":{}},"clearsIgnored":3,
        "scopes":[{"kind":"http","scope":"f\\u001b1","count":10},
        {"kind":"recent","scope":"T1","count":1}],"notes":["ages are too small"]}
        """;
    assertThat(
            ImportProgressPrinter.formatReport(
                ResponseJson.read(new ObjectMapper().readTree(json), ImportResponse.class)))
        .contains(
            "legacy master 10.0.0.1:7777: connected 2 times, 12 s, all records received",
            "http: 12 messages: 10 added, 1 updated, 0 unchanged, 0 skipped refreshes, 0 outdated,"
                + " 0 expired",
            "  deletions: 0 applied, 1 pending, 2 not applied",
            "  refused, ambiguous-id: 1",
            "ignored requests to clear all records: 3",
            "http f\\x1b1: 10",
            "recent T1: 1",
            "note: ages are too small");
  }
}
