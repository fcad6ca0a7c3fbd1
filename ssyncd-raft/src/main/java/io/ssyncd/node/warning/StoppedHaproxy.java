package io.ssyncd.node.warning;

import io.ssyncd.node.Warning;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;

/**
 * Recognises the warnings that one stopped HAProxy causes. Most of their codes have other causes
 * too, and only the text tells them apart. A warning with an unknown text counts as independent.
 */
final class StoppedHaproxy {
  /** The subject of warnings about stick tables. */
  private static final String TABLES = "haproxy";

  private static final Pattern NO_LISTENER =
      Pattern.compile("Connection refused|No such file|nothing listens");
  private static final Pattern FAILED_KEEPALIVED_CHECK = Pattern.compile("it tracks has failed");
  private static final Pattern ONLY_HAPROXY_AWAITS_SYNC =
      Pattern.compile("\\((haproxy\\S* \\*: the initial sync [^;]*(; |$))+$");

  private StoppedHaproxy() {}

  /**
   * Returns whether the warning says that a member's HAProxy has stopped. Other members do not
   * report why theirs is unreachable, so it counts as stopped.
   */
  static boolean isReportedBy(Warning warning) {
    return has(warning, HaproxyWarning.HAPROXY_UNREACHABLE)
        && (ClusterWarning.MEMBER_FAULT.matches(warning) || says(warning, NO_LISTENER));
  }

  /** Returns the warnings among {@code all} that result from {@code cause}, in the same order. */
  static List<Warning> effectsOf(Warning cause, List<Warning> all) {
    String member = WarningField.MEMBER.valueIn(cause);
    List<Warning> ofMember =
        all.stream()
            .filter(each -> Objects.equals(member, WarningField.MEMBER.valueIn(each)))
            .toList();
    return ofMember.stream().filter(each -> isEffect(each, ofMember)).toList();
  }

  private static boolean isEffect(Warning warning, List<Warning> ofMember) {
    if (has(warning, ClusterWarning.NOT_READY)
        || has(warning, RecordWarning.SINK_FAILED)
        || has(warning, VipWarning.VIP_REFUSED)) {
      // These say that a component fails. The reason may be in another of its warnings.
      String subject = subjectOf(warning);
      return subject.equals(TABLES)
          || ofMember.stream().anyMatch(each -> subjectOf(each).equals(subject) && isSymptom(each));
    }
    if (has(warning, RecordWarning.PROMOTION_LATE)) {
      return ofMember.stream()
          .anyMatch(each -> has(each, RecordWarning.SINK_FAILED) && isEffect(each, ofMember));
    }
    return isSymptom(warning);
  }

  private static boolean isSymptom(Warning warning) {
    if (has(warning, PoundWarning.NOT_KEPT_CURRENT)) {
      return says(warning, ONLY_HAPROXY_AWAITS_SYNC);
    }
    if (has(warning, ClusterWarning.NOT_READY)) {
      String subject = subjectOf(warning);
      return subject.equals("vip")
          ? says(warning, FAILED_KEEPALIVED_CHECK)
          : subject.startsWith("probe ") && says(warning, NO_LISTENER);
    }
    return (has(warning, HaproxyWarning.HAPROXY_OVERRIDES_UNAPPLIED)
            || has(warning, ProbeWarning.PROBE_FAILING))
        && says(warning, NO_LISTENER);
  }

  private static boolean has(Warning warning, WarningType type) {
    return WarningGroups.originalCodeOf(warning).equals(type.code());
  }

  private static boolean says(Warning warning, Pattern pattern) {
    return pattern.matcher(warning.text()).find();
  }

  private static String subjectOf(Warning warning) {
    return Objects.requireNonNullElse(WarningField.SUBJECT.valueIn(warning), "");
  }
}
