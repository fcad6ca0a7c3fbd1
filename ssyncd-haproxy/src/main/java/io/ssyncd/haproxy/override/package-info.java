/**
 * Stores the results of commands to the cluster socket as overrides, and applies them on every
 * balancer. This package is internal; see docs/internals/design/overrides.md. Text from HAProxy is
 * ISO-8859-1, so that each character is one byte. The contents of maps and private keys appear in
 * no message.
 *
 * <p><b>A balancer writes each change once into each HAProxy process.</b> It never writes because
 * HAProxy differs from an override, so whatever uses HAProxy's own socket is left alone.
 *
 * <pre>
 * command -- Subjects.run --&gt; local HAProxy --&gt; OverrideRecord --&gt; Raft log
 * record  -- Verdict --&gt; Applied, in the Ledger and the StartFile -- Subjects.sync --&gt; HAProxy
 * </pre>
 *
 * <p>An override holds the configured values that it replaces. A balancer that has loaded others,
 * or whose files have the override's values, adds itself to {@code supersededOn}, and the leader
 * deletes the record when all balancers are listed. A return to the configured value is stored like
 * any other change, so that it reaches every balancer before that rule deletes it.
 *
 * <p>A server's definition and a map's version are <i>parents</i>. One record of either voids all
 * earlier overrides of that server or map, which makes such a command atomic in the log.
 *
 * <p>The code relies on this behaviour of HAProxy 2.6 and 3.5:
 *
 * <ul>
 *   <li>{@code show map} prints the key and the value unquoted, with one blank between them.
 *   <li>{@code del map} deletes all duplicates in 2.6, and one in 3.5.
 *   <li>No command looks up a map's key literally, so only a dump shows its entries.
 *   <li>A process has one transaction for certificates, which all connections share.
 * </ul>
 */
@NullMarked
package io.ssyncd.haproxy.override;

import org.jspecify.annotations.NullMarked;
