/**
 * Integrates with keepalived: detects whether this host holds the VIP, checks the configuration
 * that keepalived has loaded, and writes the track file that influences its VRRP priority. Internal
 * API. Start with {@link LocalVipMonitor} and {@link TrackFile}.
 */
@NullMarked
package io.ssyncd.node.vip;

import org.jspecify.annotations.NullMarked;
