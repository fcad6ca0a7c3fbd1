package io.ssyncd.ctl.view;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.JsonText;
import io.ssyncd.cli.response.FilesDiffResponse;
import io.ssyncd.cli.response.FilesHistoryResponse;
import io.ssyncd.cli.response.FilesPublishResponse;
import io.ssyncd.cli.response.FilesStatusResponse;
import io.ssyncd.cli.response.ResponseJson;
import java.io.IOException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the human-readable output of the file set commands. */
class FileSetTextTest {
  private static final Instant NOW = Instant.parse("2026-01-01T00:05:00Z");
  private static final String VERSION =
      "'number': 1042, 'base': 7, 'author': 'lb1', 'note': 'new certificate',"
          + " 'at': '2026-01-01T00:00:00.5Z', 'state': 'proven', 'why': null";

  private static JsonNode json(String text) throws IOException {
    return JsonText.parse(text.replace('\'', '"'));
  }

  private enum FilesState {
    EQUAL,
    DIFFERENT,
    UNREACHABLE
  }

  private static String member(String name, FilesState state, String text) {
    return ("{'name': '%s', 'reachable': %b, 'equal': %b, 'number': 1042, 'digest': '%s',"
            + " 'readAt': '2026-01-01T00:04:00Z', 'text': '%s'}")
        .formatted(
            name,
            state != FilesState.UNREACHABLE,
            state != FilesState.DIFFERENT,
            "0123456789abcdef".repeat(4),
            text);
  }

  @Test
  void firstStatusLineSaysWhetherAllMembersHaveSameFiles() throws Exception {
    JsonNode status =
        json(
            "{'sets': [{'name': 'haproxy', 'path': '/etc/haproxy', 'equal': false, 'current': {"
                + VERSION
                + "}, 'coming': null, 'members': ["
                + member("lb1", FilesState.EQUAL, "")
                + ", "
                + member(
                    "lb2",
                    FilesState.DIFFERENT,
                    "its check refuses version 1042: line 7: no backend x")
                + ", "
                + member("lb3", FilesState.UNREACHABLE, "")
                + "]}]}");

    assertThat(FileSetText.formatStatus(ResponseJson.read(status, FilesStatusResponse.class), NOW))
        .isEqualTo(
            """
            haproxy, /etc/haproxy: NOT EQUAL, version 1042 from lb1 at 2026-01-01T00:00:00Z
              (new certificate)

            MEMBER               EQUAL           VERSION DIGEST       LAST SCAN
            lb1                  yes                1042 0123456789ab 1 min ago
            lb2                  NO                 1042 0123456789ab 1 min ago
            lb3                  unknown            1042 0123456789ab 1 min ago
            ! lb2: its check refuses version 1042: line 7: no backend x
            """);
  }

  @Test
  void statusSuggestsPublishingWhenFileSetHasNoVersion() throws Exception {
    JsonNode status =
        json(
            "{'sets': [{'name': 'web', 'path': '/srv/web', 'equal': false, 'current': null,"
                + " 'coming': null, 'members': []}]}");
    assertThat(
            FileSetText.formatStatus(ResponseJson.read(status, FilesStatusResponse.class), NOW)
                .replaceAll("\\s+", " "))
        .contains("NO VERSION YET", "ssyncdctl files write web");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "live | | Published: version 9 of web",
        "unchanged | | No changes:",
        "dropped | lb2: no backend x | REFUSED: lb2: no backend x. No member's live files have"
            + " changed",
        "dropped | lb2: see its log. | REFUSED: lb2: see its log. No member's live files",
        "back | lb2: reload failed | ROLLED BACK: lb2: reload failed. The members return to the"
            + " previous version",
        "dry-run | | Dry run:",
        "last-known | | Restored version 9 of web on this host only",
      })
  void summarizesEachPublishResultInOneSentence(String result, String why, String text)
      throws Exception {
    assertThat(formatPublishResult(result, why, 7)).startsWith(text);
  }

  @Test
  void rollbackOfFirstVersionReportsThatNoEarlierVersionExists() throws Exception {
    assertThat(formatPublishResult("back", "lb2: reload failed", 0))
        .startsWith("ROLLED BACK: lb2: reload failed. No earlier version exists");
  }

  private static String formatPublishResult(String result, @Nullable String why, long base)
      throws Exception {
    JsonNode end =
        json(
            "{'set': 'web', 'number': 9, 'base': "
                + base
                + ", 'result': '"
                + result
                + "', 'why': "
                + (why == null ? "null" : "'" + why + "'")
                + "}");
    return FileSetText.formatPublishResult(ResponseJson.read(end, FilesPublishResponse.class))
        .replaceAll("\\s+", " ");
  }

  @Test
  void historyMarksEachVersionAsLiveRefusedOrDryRun() throws Exception {
    String refused =
        "'number': 1050, 'base': 1042, 'author': 'lb2', 'note': '', 'at': '2026-01-01T00:01:00Z',"
            + " 'state': 'dropped', 'why': 'lb1: no backend x'";
    String tried = refused.replace("1050", "1049").replace("'lb1: no backend x'", "null");
    JsonNode history =
        json(
            "{'current': 1042, 'versions': [{"
                + String.join("}, {", refused, tried, VERSION)
                + "}]}");
    assertThat(FileSetText.formatHistory(ResponseJson.read(history, FilesHistoryResponse.class)))
        .isEqualTo(
            """
                  1050  2026-01-01T00:01:00Z  lb2          refused: lb1: no backend x
                  1049  2026-01-01T00:01:00Z  lb2          dry run
                  1042  2026-01-01T00:00:00Z  lb1          LIVE; new certificate
            """);
  }

  @Test
  void formatsFileDifferencesLikeUnifiedDiff() throws Exception {
    JsonNode diff =
        json(
            "{'against': '1042', 'more': 0, 'files': [{'path': 'haproxy.cfg', 'change': 'changed',"
                + " 'what': ['content', 'mode'], 'before': {'mode': '0644'},"
                + " 'after': {'mode': '0640'}, 'lines': ['@@ line 7', '-a\\u001b[2J', '+\\tb']},"
                + " {'path': 'certs/shop.pem', 'change': 'changed', 'what': ['content'],"
                + " 'before': {}, 'after': {}, 'hidden': 'private'}]}");
    assertThat(FilesDiffText.format(ResponseJson.read(diff, FilesDiffResponse.class)))
        .isEqualTo(
            """
            - version 1042
            + this host

            haproxy.cfg: changed: content, mode 0644 -> 0640
            @@ line 7
            -a\\x1b[2J
            +    b

            certs/shop.pem: changed: content; private file, content hidden (use --reveal as
              root)
            """);
    assertThat(
            FilesDiffText.format(
                ResponseJson.read(
                    json("{'against': 'lb2', 'files': []}"), FilesDiffResponse.class)))
        .isEqualTo("No differences from lb2.\n");
  }
}
