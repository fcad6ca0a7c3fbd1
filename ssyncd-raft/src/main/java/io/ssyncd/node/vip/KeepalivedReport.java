package io.ssyncd.node.vip;

import org.jspecify.annotations.Nullable;

/**
 * What a member tells the others about its keepalived and the configuration that it has loaded.
 *
 * @param summary the router IDs and addresses, as text for operators; null if they are unknown or
 *     the configuration is faulty. Members compare this text, so its format must not change.
 * @param uncheckedReason why keepalived's dump is unavailable, or null
 * @param running whether the member is configured for a VIP and has a running keepalived
 * @param vrrp null if keepalived is not running
 * @param priority the configured VRRP priority if the VIP follows the leader; 0 if it does not, or
 *     if the priority is unknown, as for a member before release 2.0.0
 */
public record KeepalivedReport(
    @Nullable String summary,
    @Nullable String uncheckedReason,
    boolean running,
    @Nullable VrrpReport vrrp,
    int priority) {
  /** The report of a member that does not use keepalived. */
  public static final KeepalivedReport NONE =
      new KeepalivedReport(null, null, /* running= */ false);

  public KeepalivedReport(
      @Nullable String summary, @Nullable String uncheckedReason, boolean running) {
    this(summary, uncheckedReason, running, null, 0);
  }

  KeepalivedReport with(@Nullable VrrpReport received) {
    return new KeepalivedReport(summary, uncheckedReason, running, received, priority);
  }
}
