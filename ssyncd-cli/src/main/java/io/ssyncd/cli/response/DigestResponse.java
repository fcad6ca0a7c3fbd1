package io.ssyncd.cli.response;

import io.ssyncd.node.DigestReport;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * The response to {@code digest}, which compares the members' checksums of the replicated state.
 */
public record DigestResponse(
    int version,
    String result,
    long index,
    Optional<String> digest,
    List<StateDigest> members,
    List<FarmOrTableDigests> scopes) {

  /**
   * @param format converts each digest to the text that the client may see
   */
  public static DigestResponse of(DigestReport report, UnaryOperator<String> format) {
    return new DigestResponse(
        1,
        report.equal() ? "equal" : report.differs() ? "differs" : "incomplete",
        report.index(),
        Optional.ofNullable(report.digest()).map(format),
        report.members().stream().map(member -> StateDigest.of(member, format)).toList(),
        report.scopes().stream().map(scope -> FarmOrTableDigests.of(scope, format)).toList());
  }

  /** One member's digest of the whole replicated state. */
  public record StateDigest(
      String name, String result, Optional<Long> index, Optional<String> digest) {

    static StateDigest of(DigestReport.Member member, UnaryOperator<String> format) {
      return new StateDigest(
          member.name(),
          member.result().word(),
          Optional.ofNullable(member.index()),
          Optional.ofNullable(member.digest()).map(format));
    }
  }

  public record FarmOrTableDigests(String kind, String scope, List<MemberDigest> members) {

    static FarmOrTableDigests of(DigestReport.ScopeDigests digests, UnaryOperator<String> format) {
      return new FarmOrTableDigests(
          digests.scope().kind().word(),
          digests.scope().name(),
          digests.members().stream().map(member -> MemberDigest.of(member, format)).toList());
    }
  }

  /** One member's digest of one farm, table or map. */
  public record MemberDigest(
      String name, String result, Optional<Long> records, Optional<String> digest) {

    static MemberDigest of(DigestReport.ScopeDigest member, UnaryOperator<String> format) {
      return new MemberDigest(
          member.member(),
          member.result().word(),
          Optional.ofNullable(member.records()),
          Optional.ofNullable(member.digest()).map(format));
    }
  }
}
