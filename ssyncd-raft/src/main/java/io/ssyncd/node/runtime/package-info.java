/**
 * The time, threads and randomness of one member. Components get them only from their {@link
 * io.ssyncd.node.runtime.MemberRuntime}, so that a test can run whole clusters on a virtual clock
 * and replay them from a seed.
 *
 * <p>This package is internal and is not part of the library's API.
 */
@NullMarked
package io.ssyncd.node.runtime;

import org.jspecify.annotations.NullMarked;
