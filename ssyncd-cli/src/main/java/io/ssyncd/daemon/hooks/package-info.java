/**
 * Runs the operator's hook programs when the node's state changes. Start with {@link HookRunner}.
 *
 * <p>The launcher script chooses how the JVM starts hooks and other programs:
 *
 * <ul>
 *   <li>Java 17 to 24 uses {@code VFORK}, with which starting a program costs 0.3 ms regardless of
 *       the heap size.
 *   <li>Java 25 or later, or an unknown version, uses {@code FORK}, because Java 25 deprecates
 *       {@code VFORK}.
 *   <li>Java 25 with {@code vm.overcommit_memory = 2} uses {@code VFORK}. {@code FORK} could fail
 *       with that setting, because the kernel may refuse to reserve memory for a copy of the JVM.
 * </ul>
 *
 * <p>{@code FORK} stalls other threads for 5 ms with a 100 MB heap, 15 ms with 900 MB and 44 ms
 * with 3,000 MB (Java 17, two cores).
 */
@NullMarked
package io.ssyncd.daemon.hooks;

import org.jspecify.annotations.NullMarked;
