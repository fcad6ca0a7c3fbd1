/**
 * Shared fixtures for system tests, which run daemons from the distribution with simulated Pounds
 * and real kernels. Start with {@link LoadedClusterFixture}.
 */
@NullMarked
package io.ssyncd.system;

import org.jspecify.annotations.NullMarked;
