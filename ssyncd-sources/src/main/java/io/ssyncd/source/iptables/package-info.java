/** Reads what the host's iptables rules translate. Start with {@link NatRulesReader}. */
@NullMarked
package io.ssyncd.source.iptables;

import org.jspecify.annotations.NullMarked;
