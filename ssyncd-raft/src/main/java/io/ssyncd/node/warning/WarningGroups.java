package io.ssyncd.node.warning;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Warning;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Groups warnings by cause, so that an operator reads each piece of advice once. */
public final class WarningGroups {
  /**
   * Warnings that explain why records cannot be written to a farm, xt_recent table or nftables map.
   */
  private static final Set<WarningType> PREVENT_WRITES =
      Set.of(
          HaproxyWarning.HAPROXY_UNREACHABLE,
          PoundWarning.POUND_UNREACHABLE,
          PoundWarning.POUND_STALLED,
          PoundWarning.POUND_GARBAGE,
          PoundWarning.POUND_PEER_REFUSED,
          PoundWarning.POUND_SOCKET_INVALID,
          PoundWarning.CONFIGURATION_NEWER_THAN_PROCESS,
          PoundWarning.CONFIGURATION_ERROR,
          PoundWarning.NO_CONFIGURATION,
          PoundWarning.RENAMED_SERVICE,
          PoundWarning.SESSIONS_REFUSED,
          RecordWarning.FEED_REFUSED,
          KernelWarning.XT_RECENT_MISSING,
          KernelWarning.TABLE_MISSING,
          KernelWarning.TABLE_LIMIT,
          KernelWarning.JIFFIES_CLOCK,
          KernelWarning.NFT_MAP_MISSING,
          KernelWarning.NFT_TYPE_DIFFERS);

  private static final Set<WarningType> FAILED_WRITES =
      Set.of(RecordWarning.SINK_FAILED, RecordWarning.SINK_PARTIAL, PoundWarning.NOT_KEPT_CURRENT);

  /** Maps a warning to the only warning that explains it. */
  private static final Map<WarningType, WarningType> ONLY_CAUSE =
      Map.of(
          RecordWarning.PROMOTION_LATE,
          RecordWarning.SINK_FAILED,
          ClusterWarning.NO_QUORUM,
          ClusterWarning.INBOUND_BLOCKED,
          PoundWarning.DEAF_LEADS,
          PoundWarning.POUND_DEAF,
          PoundWarning.MEMBER_UNPREPARED,
          ClusterWarning.NOT_READY);

  private WarningGroups() {}

  /**
   * Groups warnings by root cause. A root cause is a warning that no other warning causes. Root
   * causes with the same code and advice share a group. Every other warning is appended to the
   * group of its root cause. Each stopped HAProxy has a group of its own.
   *
   * <p>The advice of a group's first warning applies to the whole group. The groups keep the input
   * order of their first warnings.
   */
  public static List<List<Warning>> groupByCause(List<Warning> warnings) {
    List<List<Warning>> groups = new ArrayList<>();
    List<Warning> rest = new ArrayList<>(warnings);
    for (Warning cause : warnings) {
      if (StoppedHaproxy.isReportedBy(cause)) {
        List<Warning> group = new ArrayList<>(List.of(cause));
        group.addAll(StoppedHaproxy.effectsOf(cause, rest));
        group.forEach(rest::remove);
        groups.add(group);
      }
    }
    groups.addAll(groupByRootCause(rest));
    groups.sort(Comparator.comparing(group -> warnings.indexOf(group.get(0))));
    return List.copyOf(groups);
  }

  /** Returns a warning's code. For {@code member-fault}, this is the code on the other member. */
  public static String originalCodeOf(Warning warning) {
    String reported = WarningField.CAUSE.valueIn(warning);
    return reported != null && ClusterWarning.MEMBER_FAULT.matches(warning)
        ? reported
        : warning.code();
  }

  private static List<List<Warning>> groupByRootCause(List<Warning> warnings) {
    Map<List<String>, List<Warning>> groups = new LinkedHashMap<>();
    List<Warning> effects = new ArrayList<>();
    for (Warning warning : warnings) {
      if (causeOf(warning, warnings) == null) {
        groups.computeIfAbsent(groupingKeyOf(warning), unused -> new ArrayList<>()).add(warning);
      } else {
        effects.add(warning);
      }
    }
    for (Warning effect : effects) {
      Objects.requireNonNull(groups.get(groupingKeyOf(rootCause(effect, warnings)))).add(effect);
    }
    return List.copyOf(groups.values());
  }

  private static List<String> groupingKeyOf(Warning cause) {
    return List.of(cause.code(), WarningCatalogue.adviceFor(cause));
  }

  private static Warning rootCause(Warning warning, List<Warning> all) {
    Warning cause = causeOf(warning, all);
    return cause == null ? warning : rootCause(cause, all);
  }

  /**
   * Returns the warning that causes {@code effect}, or null if there is none. Among several
   * candidates, the first one that prevents writes to the proxy or the kernel is preferred.
   */
  private static @Nullable Warning causeOf(Warning effect, List<Warning> all) {
    WarningType entry = WarningCatalogue.find(effect.code()).orElse(null);
    if (entry == null) {
      return null;
    }
    if (entry == ClusterWarning.MEMBER_UNREACHABLE) {
      // A peer may be unreachable because this member listens only on the loopback address, or
      // rejects its release. Do not compare member names here, because those warnings name this
      // member and the "unreachable" warning names the peer.
      return all.stream()
          .filter(
              cause ->
                  HostWarning.BOUND_TO_LOOPBACK.matches(cause)
                      || ClusterWarning.RELEASE_TOO_OLD.matches(cause))
          .findFirst()
          .orElse(null);
    }
    return all.stream()
        .filter(
            cause ->
                haveSameValueInField(WarningField.MEMBER, cause, effect)
                    && isCauseOf(cause, entry, effect))
        .min(Comparator.comparing(cause -> !preventsWrites(cause)))
        .orElse(null);
  }

  /**
   * Returns whether the warning {@code cause} explains the warning {@code effect}. Both must
   * concern the same member. When adding a rule here, make sure that no warning can become its own
   * cause, directly or through other warnings.
   *
   * @param effectType the catalogue entry of {@code effect}
   */
  private static boolean isCauseOf(Warning cause, WarningType effectType, Warning effect) {
    boolean sameSubject = haveSameValueInField(WarningField.SUBJECT, cause, effect);
    if (HostWarning.DISK_FULL.matches(cause)
        && (effectType == ClusterWarning.NO_QUORUM
            || (effectType == ClusterWarning.NOT_READY
                && Set.of(MemberReadiness.REPLICA, MemberReadiness.CLUSTER)
                    .contains(String.valueOf(WarningField.SUBJECT.valueIn(effect)))))) {
      return true;
    }
    if (effectType == ClusterWarning.NOT_READY) {
      return ClusterWarning.MEMBER_UNREACHABLE.matches(cause)
          || (sameSubject && canCauseNotReadyWarning(cause));
    }
    if (effectType == ClusterWarning.MEMBER_FAULT) {
      // The readiness warning leads the group, because its advice is more specific.
      return sameSubject && ClusterWarning.NOT_READY.matches(cause);
    }
    if (FAILED_WRITES.contains(effectType)) {
      return sameSubject && preventsWrites(cause);
    }
    WarningType only = ONLY_CAUSE.get(effectType);
    return only != null && only.matches(cause);
  }

  private static boolean canCauseNotReadyWarning(Warning cause) {
    return WarningCatalogue.severityOf(cause).makesMemberUnhealthy()
        && !ClusterWarning.NOT_READY.matches(cause)
        && !ClusterWarning.MEMBER_FAULT.matches(cause)
        && !PoundWarning.MEMBER_UNPREPARED.matches(cause);
  }

  private static boolean preventsWrites(Warning warning) {
    return WarningCatalogue.find(warning.code()).filter(PREVENT_WRITES::contains).isPresent();
  }

  /**
   * Returns whether both warnings have the same value in the given field. Returns false if either
   * warning lacks the field.
   */
  private static boolean haveSameValueInField(WarningField field, Warning one, Warning other) {
    String value = field.valueIn(one);
    return value != null && value.equals(field.valueIn(other));
  }
}
