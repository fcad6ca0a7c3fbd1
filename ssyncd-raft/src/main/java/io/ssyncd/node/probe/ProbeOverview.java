package io.ssyncd.node.probe;

import io.ssyncd.node.NodeStatus.ProbeStatus;
import io.ssyncd.node.NodeStatus.ProbeStatus.State;
import io.ssyncd.node.Warning;
import io.ssyncd.node.members.ClusterMemberView.MemberInfo;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.node.probe.ProbeResult.Certificate;
import io.ssyncd.node.warning.ProbeWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.session.Bytes;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The probes of all balancers, as their status messages report them. Every member therefore shows
 * the same states and warnings.
 */
public final class ProbeOverview {
  private static final Duration EXPIRY_NOTICE = Duration.ofDays(14);

  /** The reports by probe and member. */
  private final SortedMap<String, SortedMap<String, ProbeReport>> reports = new TreeMap<>();

  /** For each balancer, the reason to show for a probe that it does not report. */
  private final SortedMap<String, String> whyMissing = new TreeMap<>();

  /** The balancers that report each gap in the coverage. */
  private final SortedMap<String, SortedSet<String>> gaps = new TreeMap<>();

  /**
   * @param configured the names of this member's own probes
   */
  ProbeOverview(List<String> configured, List<MemberInfo> members) {
    configured.forEach(probe -> reports.put(probe, new TreeMap<>()));
    for (MemberInfo member : members) {
      if (member.member().witness()) {
        continue;
      }
      if (!member.member().reachable()) {
        whyMissing.put(member.name(), "the member is unreachable");
        continue;
      }
      whyMissing.put(
          member.name(),
          runsProbes(member)
              ? "the member lacks this probe"
              : "the member has no probes, or is starting");
      for (String gap : fieldOf(member).map(ProbeCodec::decodeGaps).orElse(List.of())) {
        gaps.computeIfAbsent(gap, key -> new TreeSet<>()).add(member.name());
      }
      for (ProbeReport report : reportsOf(member)) {
        reports
            .computeIfAbsent(report.probe(), probe -> new TreeMap<>())
            .put(member.name(), report);
      }
    }
  }

  private static Optional<Bytes> fieldOf(MemberInfo member) {
    return Optional.ofNullable(member.statusMessage()).map(MemberStatusMessage::probes);
  }

  static boolean runsProbes(MemberInfo member) {
    return fieldOf(member).isPresent();
  }

  static List<ProbeReport> reportsOf(MemberInfo member) {
    return fieldOf(member).map(ProbeCodec::decodeReports).orElse(List.of());
  }

  /** Returns the name of a probe in a member's readiness and in warnings. */
  static String subjectOf(String probe) {
    return "probe " + probe;
  }

  public List<ProbeStatus> statuses() {
    List<ProbeStatus> all = new ArrayList<>();
    reports.forEach(
        (probe, byMember) ->
            whyMissing.forEach(
                (member, why) -> {
                  ProbeReport report = byMember.get(member);
                  Certificate certificate = report == null ? null : report.certificate();
                  all.add(
                      new ProbeStatus(
                          probe,
                          member,
                          report == null ? State.UNCHECKED : report.state(),
                          report == null ? why : report.detail(),
                          certificate == null ? null : certificate.notAfter()));
                }));
    return all;
  }

  /** A member that is not ready needs no warning here, because its readiness raises one. */
  public List<Warning> warnings(Instant now) {
    List<Warning> all = new ArrayList<>();
    gaps.forEach(
        (gap, members) ->
            all.add(
                ProbeWarning.PROBE_INCOMPLETE.createWarning(
                    "On " + String.join(", ", members) + ", " + gap + ".")));
    reports.forEach(
        (probe, byMember) ->
            byMember.forEach(
                (member, report) -> {
                  if (report.state() == State.FAILING) {
                    String text = "keeps failing on " + member + ": " + report.detail() + ".";
                    all.add(warn(ProbeWarning.PROBE_FAILING, probe, member, text));
                  }
                  Certificate certificate = report.certificate();
                  if (certificate != null) {
                    for (String problem : findProblems(certificate, report, byMember, now)) {
                      String text = "received a certificate from " + member + " that " + problem;
                      all.add(warn(ProbeWarning.PROBE_CERTIFICATE, probe, member, text + "."));
                    }
                  }
                }));
    return all;
  }

  static List<String> findProblems(
      Certificate certificate, ProbeReport report, Map<String, ProbeReport> all, Instant now) {
    List<String> problems = new ArrayList<>();
    Duration left = Duration.between(now, certificate.notAfter());
    // A short-lived certificate is renewed when about a third of its lifetime is left.
    Duration lifetime = Duration.between(certificate.notBefore(), certificate.notAfter());
    if (left.isNegative()) {
      problems.add("expired at " + certificate.notAfter());
    } else if (left.compareTo(EXPIRY_NOTICE) < 0 && left.compareTo(lifetime.dividedBy(6)) < 0) {
      problems.add("expires at " + certificate.notAfter());
    } else if (now.isBefore(certificate.notBefore())) {
      problems.add("is not valid before " + certificate.notBefore());
    }
    findDifference(certificate, report, all, now).ifPresent(problems::add);
    return problems;
  }

  /**
   * Blames the older of two certificates, even on the serving balancer, because copying it would
   * undo a renewal. If the dates show no order, the serving balancer is the reference.
   */
  private static Optional<String> findDifference(
      Certificate own, ProbeReport report, Map<String, ProbeReport> all, Instant now) {
    String difference = null;
    Certificate newest = own;
    for (Map.Entry<String, ProbeReport> member : all.entrySet()) {
      ProbeReport other = member.getValue();
      Certificate theirs = other.certificate();
      if (theirs == null
          || other.checksum() != report.checksum()
          || theirs.fingerprint().equals(own.fingerprint())) {
        continue;
      }
      if (supersedes(theirs, newest, now)) {
        newest = theirs;
        difference =
            "is older than the one on %s. It expires at %s instead of %s"
                .formatted(member.getKey(), own.notAfter(), theirs.notAfter());
      } else if (difference == null
          && other.serving()
          && !report.serving()
          && !supersedes(own, theirs, now)) {
        difference =
            "differs from the one on the serving balancer %s. It is valid from %s to %s, and that one from %s to %s"
                .formatted(
                    member.getKey(),
                    own.notBefore(),
                    own.notAfter(),
                    theirs.notBefore(),
                    theirs.notAfter());
      }
    }
    return Optional.ofNullable(difference);
  }

  /** Returns whether a certificate is valid, and evidently replaces another. */
  private static boolean supersedes(Certificate one, Certificate other, Instant now) {
    return !now.isBefore(one.notBefore())
        && !one.notBefore().isBefore(other.notBefore())
        && one.notAfter().isAfter(other.notAfter());
  }

  private static Warning warn(ProbeWarning type, String probe, String member, String text) {
    return type.createWarning(
        "The probe " + probe + " " + text,
        WarningField.MEMBER.withValue(member),
        WarningField.SUBJECT.withValue(subjectOf(probe)));
  }
}
