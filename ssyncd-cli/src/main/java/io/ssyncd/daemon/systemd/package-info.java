/**
 * Reports the daemon's readiness, status and watchdog keep-alives to systemd ({@code sd_notify}).
 * Start with {@link SystemdNotifier}.
 */
@NullMarked
package io.ssyncd.daemon.systemd;

import org.jspecify.annotations.NullMarked;
