/**
 * The mishap drill, a fault injection test with three balancers, real keepalived, kernel rules,
 * Pound and clients. It checks that exit code 0 of {@code status} means that a failover would lose
 * nothing. It drives the daemons only through their documented interfaces, so it also runs against
 * earlier releases. Start with {@link MishapDrill}.
 */
@NullMarked
package io.ssyncd.testkit.mishap;

import org.jspecify.annotations.NullMarked;
