package io.ssyncd.node.vip;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The states and events that keepalived 2.2 reports for a VRRP instance. The names match the words
 * in its notify FIFO.
 */
enum VrrpState {
  /** The instance holds the VIP. */
  MASTER,
  /** The instance does not hold the VIP, but could take it over. */
  BACKUP,
  /** The instance cannot hold the VIP, because a tracked interface, script or file has failed. */
  FAULT,
  /** keepalived is shutting down. */
  STOP,
  /**
   * A reload removed the instance. Without {@code notify_deleted}, keepalived reports FAULT
   * instead.
   */
  DELETED,
  /** The instance received an advertisement with a lower priority and remains master. */
  MASTER_RX_LOWER_PRI,
  /** The priority of a master changed. Reported only with {@code vrrp_notify_priority_changes}. */
  MASTER_PRIORITY,
  /**
   * keepalived reports that the VRRP instance's priority changed. Despite the name, the instance
   * may be master: before keepalived 2.4.0, a reload also sends this event for a master.
   */
  BACKUP_PRIORITY;

  /** Returns whether an instance in this state holds the VIP. */
  boolean isMaster() {
    return this == MASTER || this == MASTER_RX_LOWER_PRI || this == MASTER_PRIORITY;
  }

  /** Returns the state with the given name, or null if the name is unknown. */
  static @Nullable VrrpState fromName(String stateName) {
    for (VrrpState state : values()) {
      if (state.name().equals(stateName.toUpperCase(Locale.ROOT))) {
        return state;
      }
    }
    return null;
  }
}
