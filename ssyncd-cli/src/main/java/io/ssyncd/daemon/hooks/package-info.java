/**
 * Runs the operator's hook programs when the node's state changes. Start with {@link HookRunner}.
 *
 * <p>The script {@code bin/ssyncd} chooses whether the JVM starts child processes, including hooks,
 * with vfork(2) or fork(2). vfork takes 0.3 ms at any heap size. fork stalls the daemon's other
 * threads for 5 ms with a 100 MB heap, 15 ms with 900 MB and 44 ms with 3,000 MB (Java 17, two
 * cores).
 *
 * <ul>
 *   <li>On Java 17 to 24, the script chooses vfork.
 *   <li>On newer or unknown versions, it chooses fork, because Java 25 deprecates vfork.
 *   <li>As an exception, it keeps vfork on Java 25 if {@code vm.overcommit_memory = 2}. With that
 *       setting, the kernel may refuse to reserve memory for a forked copy of the JVM.
 * </ul>
 *
 * <ul>
 *   <li>Hooks run in order on their own thread, so a slow hook cannot block the daemon.
 *   <li>If a hook times out, the daemon kills it and every process that it started. The daemon
 *       recognises those processes by the environment variable {@code SSYNCD_RUN}, which they
 *       inherit.
 *   <li>The daemon rejects a hook program if file permissions let all users of the host modify or
 *       replace it. It checks this at startup and before each run.
 * </ul>
 */
@NullMarked
package io.ssyncd.daemon.hooks;

import org.jspecify.annotations.NullMarked;
