/**
 * Detects whether the host's iptables rules perform DNAT or SNAT. Start with {@link
 * NatRulesReader}.
 */
@NullMarked
package io.ssyncd.source.iptables;

import org.jspecify.annotations.NullMarked;
