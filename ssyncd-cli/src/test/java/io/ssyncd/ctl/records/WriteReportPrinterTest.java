package io.ssyncd.ctl.records;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.WriteResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import java.util.List;
import org.junit.jupiter.api.Test;

class WriteReportPrinterTest {
  private static List<String> report(String scope) throws Exception {
    String json = "{'result':'ok','dryRun':true,'scopes':[" + scope + "]}";
    return WriteReportPrinter.formatReport(
        ResponseJson.read(
            new ObjectMapper().readTree(json.replace('\'', '"')), WriteResponse.class));
  }

  /**
   * Regression test: a dry run listed 20 of 1,000 changes without indicating that the list was
   * truncated.
   */
  @Test
  void truncatedDryRunReportCountsOmittedChanges() throws Exception {
    assertThat(
            report(
                "{'kind':'recent','scope':'T1','applied':1000,'removed':1,'extra':3,"
                    + "'planned':['write 192.0.2.1: it is not there',"
                    + "'write 192.0.2.2: it is not there',"
                    + "'remove 192.0.2.3: to make room for newer ones',"
                    + "'leave 192.0.2.4: the cluster does not know it']}"))
        .endsWith(
            "recent T1: 1000 to write, 1 to remove, 3 found only on this host",
            "  would write 192.0.2.1: it is not there",
            "  would write 192.0.2.2: it is not there",
            "  would remove 192.0.2.3: to make room for newer ones",
            "  would leave 192.0.2.4: the cluster does not know it",
            "  and 1000 more");
  }

  @Test
  void omitsDryRunLinesFromReportOfRealWrite() throws Exception {
    assertThat(report("{'kind':'http','scope':'shop','applied':5,'extra':1,'planned':[]}"))
        .noneMatch(line -> line.contains("would"));
  }

  private static List<String> legacyLines(String errors) throws Exception {
    ObjectMapper mapper = new ObjectMapper();
    String json = "{'result':'partial','scopes':[{'kind':'http'}]," + errors + "}";
    return WriteReportPrinter.formatLegacyResultLines(
        ResponseJson.read(mapper.readTree(json.replace('\'', '"')), WriteResponse.class),
        mapper.createArrayNode().add("http"),
        ExitCode.REFUSED);
  }

  @Test
  void printsFailureOnlyForRecordTypesThatHaveErrors() throws Exception {
    assertThat(legacyLines("'errors':['http is not the cause'],'errorsByKind':{'nft':1}"))
        .containsExactly("http session data written correclty", "error writing nft data");
  }

  @Test
  void errorWithoutRecordKindMarksEveryKindAsFailed() throws Exception {
    assertThat(legacyLines("'errors':['a','b'],'errorsByKind':{'nft':1}"))
        .containsExactly("error writing http session data", "error writing nft data");
    assertThat(legacyLines("'errors':['names no kind']"))
        .containsExactly("error writing http session data");
  }
}
