package io.ssyncd.ctl.status;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.DigestResponse;
import io.ssyncd.cli.response.DigestResponse.FarmOrTableDigests;
import io.ssyncd.cli.response.DigestResponse.MemberDigest;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.view.FarmAndTableStatusText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;

/**
 * Implements {@code ssyncdctl digest}, which compares the members' checksums of the replicated
 * state.
 */
@Command(
    name = "digest",
    description = {
      "Checks whether all members hold the same records.",
      "All members compute a checksum at the same log index. The output has one line for the entire"
          + " replicated state, then one for each farm, table or map."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl digest   compare all members",
      "",
      "Exit codes: 0 all members are equal; 65 some members differ; 75 there is no",
      "quorum, or a member cannot be compared now."
    })
public final class DigestCommand extends BaseCommand {
  private static final String ROW = "%-14s %-26s %9s  %-16s  %s";

  @Override
  protected int run(CliContext context) throws ControlException {
    DaemonResponse response =
        context.sendRequestAndShowProgress(CliContext.newRequest("digest"), "comparing");
    return context.printResponse(response, DigestResponse.class, DigestCommand::formatReport);
  }

  static String formatReport(DigestResponse report) {
    StringBuilder out = new StringBuilder();
    out.append("Comparison at log index ").append(report.index()).append(": ");
    out.append(TerminalEscaper.escape(report.result())).append("\n\n");
    appendLine(out, "KIND", FarmAndTableStatusText.HEADING, "RECORDS", "DIGEST", "RESULT");
    appendComparisonRow(
        out,
        "all",
        "",
        report.members().stream()
            .map(
                each ->
                    new MemberDigest(each.name(), each.result(), Optional.empty(), each.digest()))
            .toList());
    for (FarmOrTableDigests scope : report.scopes()) {
      appendComparisonRow(
          out, scope.kind(), TerminalEscaper.escape(scope.scope()), scope.members());
    }
    return out.toString();
  }

  /**
   * Appends the table row that compares the members' digests of one farm, table or map. The row
   * starts with the record count and digest on which most members agree. It then lists the members,
   * grouped by their result, such as "equal" or "differs".
   */
  private static void appendComparisonRow(
      StringBuilder out, String kind, String farmOrTableName, List<MemberDigest> members) {
    MemberDigest agreeingMember = null;
    Map<String, List<String>> byResult = new LinkedHashMap<>();
    for (MemberDigest member : members) {
      String result = member.result();
      agreeingMember = agreeingMember == null && result.equals("equal") ? member : agreeingMember;
      byResult
          .computeIfAbsent(result, unused -> new ArrayList<>())
          .add(
              TerminalEscaper.escape(member.name())
                  + (result.equals("differs") ? formatMemberDigest(member) : ""));
    }
    String results =
        byResult.entrySet().stream()
            .map(each -> each.getKey() + ": " + String.join(", ", each.getValue()))
            .collect(Collectors.joining("; "));
    appendLine(
        out,
        kind,
        farmOrTableName,
        agreeingMember == null ? "" : agreeingMember.records().map(Object::toString).orElse(""),
        agreeingMember == null ? "-" : agreeingMember.digest().orElse("-"),
        results);
  }

  private static String formatMemberDigest(MemberDigest member) {
    String records = member.records().map(count -> count + " records, ").orElse("");
    return " (" + records + member.digest().orElse("") + ")";
  }

  private static void appendLine(StringBuilder out, Object... columns) {
    out.append(String.format(ROW, columns).stripTrailing()).append('\n');
  }
}
