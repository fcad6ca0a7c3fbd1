package io.ssyncd.node.vip;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.concurrent.MinuteRation;
import io.ssyncd.log.concurrent.RepeatedFailure;
import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the last state that keepalived reported for each monitored VRRP instance. Thread-safe.
 *
 * <p>The tracker relies on this behaviour of keepalived 2.2.7:
 *
 * <ul>
 *   <li>A reload reports a removed instance as FAULT or DELETED.
 *   <li>A shutdown reports STOP for every instance, and a new process reports all its instances.
 *       The tracker therefore discards all earlier states when a STOP is followed by a different
 *       state.
 *   <li>A reload re-creates the notify FIFO without reporting an unchanged master again. The
 *       tracker therefore keeps its states when the FIFO is re-created.
 * </ul>
 *
 * <p>If keepalived is killed and restarts with different instances, the old states remain. Set
 * {@code promotion.vip} to detect the VIP from the host's IP addresses instead.
 */
final class VrrpStateTracker {
  /** The maximum number of tracked instances. VRRP allows 255 router IDs per network. */
  static final int MAX_INSTANCES = 255;

  /** Limits logging, so that a flapping VRRP instance does not flood the log. */
  private static final int MAX_LOGGED_CHANGES_PER_MINUTE = 100;

  private static final Logger log = LoggerFactory.getLogger(VrrpStateTracker.class);

  private final MemberRuntime runtime;
  private final Set<String> monitoredInstances;
  private final SortedMap<String, VrrpState> lastStates = new TreeMap<>();
  private final Map<String, Integer> priorities = new HashMap<>();
  private final MinuteRation changes = new MinuteRation(MAX_LOGGED_CHANGES_PER_MINUTE);
  private final RepeatedFailure instanceLimitLog = new RepeatedFailure();

  /**
   * Whether keepalived has reported on any monitored instance. Until then, the VIP's location is
   * unknown.
   */
  private boolean anyReported;

  /**
   * Whether keepalived reports priority changes ({@code vrrp_notify_priority_changes}). If not, the
   * recorded priorities may be outdated.
   */
  private boolean reportsPriorities;

  /** Whether the last notification was STOP, which means that keepalived is shutting down. */
  private boolean stopReported;

  private @Nullable Long masterNanos;

  /** The instances that move the VIP according to keepalived's dump; empty if unknown. */
  private Set<String> vipInstances = Set.of();

  /**
   * @param monitoredInstances the names of the VRRP instances to monitor; empty for all
   */
  VrrpStateTracker(MemberRuntime runtime, List<String> monitoredInstances) {
    this.runtime = runtime;
    this.monitoredInstances = Set.copyOf(monitoredInstances);
  }

  /**
   * Applies one keepalived notification.
   *
   * @return whether the state of a monitored instance changed
   */
  synchronized boolean applyNotification(VrrpNotification notification) {
    if (notification.isSyncGroup()
        || !monitoredInstances.isEmpty() && !monitoredInstances.contains(notification.name())) {
      return false;
    }
    reportsPriorities |=
        notification.state() == VrrpState.BACKUP_PRIORITY
            || notification.state() == VrrpState.MASTER_PRIORITY;
    if (notification.state() == VrrpState.BACKUP_PRIORITY) {
      var unused =
          priorities.computeIfPresent(
              notification.name(), (name, before) -> notification.priority());
      return false;
    }
    boolean ends = notification.state() == VrrpState.STOP;
    if (stopReported && !ends) {
      lastStates.clear();
      priorities.clear();
      reportsPriorities = false;
    }
    stopReported = ends;
    anyReported = true;
    if (notification.state() == VrrpState.DELETED) {
      boolean known = lastStates.remove(notification.name()) != null;
      priorities.remove(notification.name());
      if (known) {
        logStateChange(notification);
      }
      return known;
    }
    if (!lastStates.containsKey(notification.name()) && lastStates.size() >= MAX_INSTANCES) {
      long times = instanceLimitLog.toSay(runtime.nanoTime());
      if (times > 0) {
        log.warn(
            "Ignoring VRRP instance {}: the limit of {} instances is reached ({} occurrences since"
                + " the last warning).",
            notification.name(),
            MAX_INSTANCES,
            times);
      }
      return false;
    }
    if (notification.state().isMaster()) {
      masterNanos = runtime.nanoTime();
    }
    priorities.put(notification.name(), notification.priority());
    VrrpState before = lastStates.put(notification.name(), notification.state());
    if (before == notification.state()) {
      return false;
    }
    logStateChange(notification);
    return true;
  }

  private void logStateChange(VrrpNotification notification) {
    changes
        .toSay(runtime.nanoTime())
        .ifPresent(
            suppressed ->
                log.info(
                    "keepalived reports that {} is {} with priority {}{}.",
                    notification.name(),
                    notification.state(),
                    notification.priority(),
                    suppressed == 0
                        ? ""
                        : " (" + suppressed + " earlier changes were not logged)"));
  }

  /**
   * Returns whether this host is the master of any monitored instance, or null if keepalived has
   * not reported yet.
   */
  synchronized @Nullable Boolean isMasterOfAnyInstance() {
    return !anyReported ? null : lastStates.values().stream().anyMatch(VrrpState::isMaster);
  }

  synchronized boolean becameVrrpMasterWithin(Duration time) {
    return masterNanos != null && runtime.nanoTime() - masterNanos < time.toNanos();
  }

  /** Keeps a healthy, unrelated instance from hiding a fault of the instances that move the VIP. */
  synchronized void setVipInstances(Set<String> names) {
    vipInstances = names;
  }

  private <T> List<T> ofVipInstances(Map<String, T> byInstance) {
    return Lists.map(
        byInstance.entrySet(),
        each ->
            vipInstances.isEmpty() || vipInstances.contains(each.getKey())
                ? each.getValue()
                : null);
  }

  /**
   * Returns whether every instance that may move the VIP is in one of the given states. Returns
   * false if no instance is known.
   */
  synchronized boolean areAllInstancesInStates(VrrpState... states) {
    List<VrrpState> reported = ofVipInstances(lastStates);
    return !reported.isEmpty() && List.of(states).containsAll(reported);
  }

  /**
   * Returns whether every instance that may move the VIP has VRRP priority 1. Returns false if the
   * priorities are unknown.
   */
  synchronized boolean allInstancesHaveLowestVrrpPriority() {
    List<Integer> reported = ofVipInstances(priorities);
    return reportsPriorities
        && !reported.isEmpty()
        && reported.stream().allMatch(each -> each == 1);
  }

  /** Returns a copy of the last reported states, keyed by instance name. */
  synchronized SortedMap<String, VrrpState> statesByInstance() {
    return new TreeMap<>(lastStates);
  }
}
