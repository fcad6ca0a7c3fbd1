package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Replays the notifications that keepalived 2.2.7 sends in each situation. */
class VrrpStateTrackerTest {
  private final VrrpStateTracker states = new VrrpStateTracker(MemberRuntime.system(), List.of());

  private boolean reportState(String name, VrrpState state) {
    return states.applyNotification(new VrrpNotification(false, name, state, 100));
  }

  private void startAsMaster(String... names) {
    for (String name : names) {
      reportState(name, VrrpState.BACKUP);
    }
    for (String name : names) {
      reportState(name, VrrpState.MASTER);
    }
  }

  @Test
  void unrelatedInstanceDoesNotHideAFaultOnceTheDumpNamesTheVipsInstance() {
    reportState("VI_1", VrrpState.FAULT);
    reportState("other", VrrpState.BACKUP);
    assertThat(states.areAllInstancesInStates(VrrpState.FAULT)).isFalse();
    states.setVipInstances(Set.of("VI_1"));
    assertThat(states.areAllInstancesInStates(VrrpState.FAULT)).isTrue();
  }

  @Test
  void masterStateIsUnknownBeforeTheFirstNotification() {
    assertThat(states.isMasterOfAnyInstance()).isNull();
    reportState("VI_1", VrrpState.BACKUP);
    assertThat(states.isMasterOfAnyInstance()).isFalse();
  }

  @Test
  void remembersHavingRecentlyBecomeVrrpMaster() {
    reportState("VI_1", VrrpState.BACKUP);
    assertThat(states.becameVrrpMasterWithin(Duration.ofHours(1))).isFalse();
    reportState("VI_1", VrrpState.MASTER);
    reportState("VI_1", VrrpState.BACKUP);
    assertThat(states.becameVrrpMasterWithin(Duration.ofHours(1))).isTrue();
    assertThat(states.becameVrrpMasterWithin(Duration.ZERO)).isFalse();
  }

  @Test
  void removedVrrpInstanceNoLongerCountsAsMaster() {
    startAsMaster("VI_1", "VI_2");
    reportState("VI_1", VrrpState.BACKUP);
    assertThat(states.isMasterOfAnyInstance()).isTrue();
    // After a reload, keepalived reports FAULT for a removed instance.
    reportState("VI_2", VrrpState.FAULT);
    assertThat(states.isMasterOfAnyInstance()).isFalse();
  }

  @Test
  void forgetsInstancesMissingAfterAKeepalivedRestart() {
    startAsMaster("VI_1", "VI_2", "VI_3");
    reportState("VI_3", VrrpState.FAULT);
    reportState("VI_1", VrrpState.STOP);
    reportState("VI_2", VrrpState.STOP);
    assertThat(states.statesByInstance()).hasSize(3);
    assertThat(states.isMasterOfAnyInstance()).isFalse();

    assertThat(reportState("VI_1", VrrpState.BACKUP)).isTrue();
    assertThat(states.statesByInstance()).containsOnlyKeys("VI_1");
    assertThat(states.isMasterOfAnyInstance()).isFalse();
    reportState("VI_1", VrrpState.MASTER);
    assertThat(states.isMasterOfAnyInstance()).isTrue();
  }

  @Test
  void forgetsStaleMasterStateAfterKeepalivedRestartsCleanly() {
    startAsMaster("VI_1", "VI_2");
    // keepalived is killed and restarted with only VI_1.
    reportState("VI_1", VrrpState.BACKUP);
    reportState("VI_1", VrrpState.STOP);
    reportState("VI_1", VrrpState.BACKUP);
    assertThat(states.statesByInstance()).containsOnlyKeys("VI_1");
    assertThat(states.isMasterOfAnyInstance()).isFalse();
  }

  @Test
  void ignoresUnwatchedInstancesAndGroups() {
    VrrpStateTracker one = new VrrpStateTracker(MemberRuntime.system(), List.of("VI_1"));
    one.applyNotification(new VrrpNotification(false, "VI_1", VrrpState.MASTER, 100));
    one.applyNotification(new VrrpNotification(false, "VI_2", VrrpState.STOP, 100));
    one.applyNotification(new VrrpNotification(false, "VI_2", VrrpState.BACKUP, 100));
    one.applyNotification(new VrrpNotification(true, "VI_1", VrrpState.STOP, 0));
    assertThat(one.isMasterOfAnyInstance()).isTrue();
    assertThat(one.statesByInstance()).containsOnlyKeys("VI_1");
  }

  /** keepalived sends DELETED only if {@code notify_deleted} is configured. */
  @Test
  void deletedVrrpInstanceNoLongerCountsAsMaster() {
    startAsMaster("VI_1");
    assertThat(reportState("VI_1", VrrpState.DELETED)).isTrue();
    assertThat(states.isMasterOfAnyInstance()).isFalse();
    assertThat(states.statesByInstance()).isEmpty();
    assertThat(reportState("VI_1", VrrpState.DELETED)).isFalse();
  }

  /**
   * With {@code vrrp_notify_priority_changes}, keepalived 2.2.7 reports BACKUP_PRIORITY even for a
   * master instance.
   */
  @Test
  void priorityNotificationsDoNotChangeTheMasterState() {
    assertThat(reportState("VI_1", VrrpState.BACKUP_PRIORITY)).isFalse();
    assertThat(states.isMasterOfAnyInstance()).isNull();
    startAsMaster("VI_1");
    assertThat(reportState("VI_1", VrrpState.BACKUP_PRIORITY)).isFalse();
    assertThat(states.isMasterOfAnyInstance()).isTrue();
    reportState("VI_1", VrrpState.MASTER_PRIORITY);
    assertThat(states.isMasterOfAnyInstance()).isTrue();
  }
}
