package io.ssyncd.node.members;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.ClientDataRedactor;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.DatasetWarning;
import io.ssyncd.node.warning.DirectoryWarning;
import io.ssyncd.node.warning.FileSetWarning;
import io.ssyncd.node.warning.PoundWarning;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.node.warning.VipWarning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningType;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * The faults that a member reports to the others, so that {@code status} fails on all of them. A
 * fault is any warning that changes the exit code. A report holds only what the status page may
 * show, and is never an input of readiness or leadership.
 *
 * @param listed the faults that fit into the member status message
 * @param total the number of faults, including those that did not fit
 */
public record FaultReport(List<Fault> listed, int total) {
  public static final FaultReport NONE = new FaultReport(List.of(), 0);

  /**
   * Warnings that several members raise for one cause, each under its own name. A code that is
   * missing here is only shown more than once.
   */
  private static final Set<WarningType> CLUSTER_WIDE =
      Set.of(
          ClusterWarning.NO_QUORUM,
          ClusterWarning.CLUSTER_DIFFERS,
          ClusterWarning.RELEASE_TOO_OLD,
          ClusterWarning.DIGEST_DIFFERS,
          ClusterWarning.RESTORE_UNFINISHED,
          ClusterWarning.CLOCK_OFFSET,
          VipWarning.VIP_TWICE,
          VipWarning.VRRP_FOREIGN_ROUTER,
          PoundWarning.CONFIGURATION_DIFFERS,
          RecordWarning.TABLE_FULL,
          RecordWarning.STATE_TOO_LARGE,
          FileSetWarning.FILES_DIFFER,
          FileSetWarning.FILES_NOT_STARTED,
          FileSetWarning.FILES_ONE_COPY,
          DirectoryWarning.DIRECTORY_DIFFERS,
          DirectoryWarning.DIRECTORY_UNKNOWN_MEMBER,
          DatasetWarning.DATA_NOT_STARTED,
          DatasetWarning.DATA_NOT_LIVE);

  /**
   * One warning without its private data.
   *
   * @param member the member that the warning is about, which need not be the reporter
   * @param subject the affected component; empty if there is none
   */
  public record Fault(String code, String member, String subject, String text) {
    static Fault of(Warning warning) {
      return new Fault(
          warning.code(),
          Objects.requireNonNullElse(WarningField.MEMBER.valueIn(warning), ""),
          Objects.requireNonNullElse(WarningField.SUBJECT.valueIn(warning), ""),
          ClientDataRedactor.publicText(warning));
    }

    /** Returns a value that is equal for all reports of this fault, whatever their wording. */
    public List<String> identity() {
      boolean clusterWide =
          WarningCatalogue.find(code).filter(CLUSTER_WIDE::contains).isPresent()
              || (isReadiness() && subject.equals(MemberReadiness.CLUSTER));
      return List.of(code, clusterWide ? "" : member, subject);
    }

    private boolean isReadiness() {
      return code.equals(ClusterWarning.NOT_READY.code());
    }
  }

  public FaultReport {
    listed = List.copyOf(listed);
  }

  public static FaultReport of(List<Fault> faults) {
    return new FaultReport(faults, faults.size());
  }

  /**
   * Returns the distinct faults among a member's warnings. Readiness problems come last, because
   * the other members know them even if they do not fit into the report.
   */
  public static List<Fault> faultsAmong(List<Warning> warnings) {
    Map<List<String>, Fault> faults = new LinkedHashMap<>();
    warnings.stream()
        .filter(warning -> WarningCatalogue.severityOf(warning).makesMemberUnhealthy())
        .map(Fault::of)
        .sorted(Comparator.comparing(Fault::isReadiness))
        .forEach(fault -> faults.putIfAbsent(fault.identity(), fault));
    return List.copyOf(faults.values());
  }

  /**
   * Returns a {@code member-fault} warning for each reported fault that this member's own warnings
   * do not show already. The result must not go into this member's report, or two members would
   * keep each other's faults alive.
   *
   * @param reports the reports of the other members, by name
   */
  public static List<Warning> warningsFor(Map<String, FaultReport> reports, List<Warning> own) {
    Set<List<String>> shown = new HashSet<>();
    faultsAmong(own).forEach(fault -> shown.add(fault.identity()));
    List<Warning> all = new ArrayList<>();
    reports.forEach(
        (reporter, report) -> {
          for (Fault fault : report.listed) {
            if (shown.add(fault.identity())) {
              all.add(toWarning(reporter, fault));
            }
          }
          int omitted = report.total - report.listed.size();
          if (omitted > 0) {
            all.add(
                ClusterWarning.MEMBER_FAULT.createWarning(
                    reporter + " has more faults than it can report. Not listed: " + omitted + ".",
                    WarningField.MEMBER.withValue(reporter)));
          }
        });
    return all;
  }

  private static Warning toWarning(String reporter, Fault fault) {
    List<String> where = new ArrayList<>(List.of(fault.member, fault.subject));
    where.removeAll(List.of("", reporter, MemberReadiness.CLUSTER));
    Warning warning =
        ClusterWarning.MEMBER_FAULT.createWarning(
            "%s reports %s%s: %s"
                .formatted(
                    reporter,
                    fault.code,
                    where.isEmpty() ? "" : " (" + String.join(", ", where) + ")",
                    fault.text),
            WarningField.MEMBER.withValue(reporter),
            WarningField.CAUSE.withValue(fault.code));
    return fault.subject.isEmpty()
        ? warning
        : WarningField.SUBJECT.addToWarningIfAbsent(warning, fault.subject);
  }
}
