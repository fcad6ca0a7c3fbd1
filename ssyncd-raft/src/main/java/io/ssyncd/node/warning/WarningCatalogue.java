package io.ssyncd.node.warning;

import io.ssyncd.node.Warning;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Every warning that ssyncd reports, with its severity, privacy, advice and fields. The code of an
 * entry is its name in lower case with hyphens. Removing a released code needs an upgrade step in
 * the changelog.
 *
 * <p>To add a warning, add an entry to the enum of its area, and create its instances with {@link
 * WarningType#createWarning}. If its advice depends on a field, override {@link
 * WarningType#adviceForOperator}. Then regenerate docs/reference/warnings.md with the command at
 * its top.
 *
 * <p>Plug-ins may use codes that are not listed here. Such a warning has the severity DEGRADED, and
 * the status page does not show its text.
 */
public final class WarningCatalogue {
  private static final String PLUG_IN_ADVICE =
      "See the manual of the plug-in or release that reports this warning.";

  private static final List<WarningType> ALL =
      Stream.<WarningType[]>of(
              ClusterWarning.values(),
              PoundWarning.values(),
              RecordWarning.values(),
              KernelWarning.values(),
              HaproxyWarning.values(),
              VipWarning.values(),
              ProbeWarning.values(),
              FileSetWarning.values(),
              DirectoryWarning.values(),
              DatasetWarning.values(),
              HostWarning.values(),
              LegacyPairWarning.values())
          .flatMap(Stream::of)
          .toList();

  /** Fails to load if two areas declare the same code. */
  private static final Map<String, WarningType> BY_CODE =
      ALL.stream().collect(Collectors.toMap(WarningType::code, type -> type));

  private WarningCatalogue() {}

  public static List<WarningType> all() {
    return ALL;
  }

  /**
   * Returns the catalogue entry for a warning code, or empty if the code comes from a plug-in or a
   * later release.
   */
  public static Optional<WarningType> find(String code) {
    return Optional.ofNullable(BY_CODE.get(code));
  }

  /**
   * Returns the severity of a warning. A warning that is not in this catalogue, such as one from a
   * plug-in, counts as DEGRADED.
   */
  public static Severity severityOf(Warning warning) {
    WarningType entry = BY_CODE.get(warning.code());
    return entry == null ? Severity.DEGRADED : entry.definition().severity();
  }

  /**
   * Returns one line of advice for the operator. A warning that is not in this catalogue, such as
   * one from a plug-in, gets generic advice.
   */
  public static String adviceFor(Warning warning) {
    WarningType entry = BY_CODE.get(warning.code());
    return entry == null ? PLUG_IN_ADVICE : entry.adviceForOperator(warning);
  }
}
