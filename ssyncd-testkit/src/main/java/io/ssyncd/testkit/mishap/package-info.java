/**
 * A fault injection test (the "mishap drill") with three balancers, real keepalived, kernel rules,
 * Pound, HAProxy and clients. The test checks that a failover loses nothing whenever {@code
 * ssyncdctl status} exits with 0. It drives the daemons only through their documented interfaces,
 * so it also runs against earlier releases. Start with {@link MishapDrill}.
 */
@NullMarked
package io.ssyncd.testkit.mishap;

import org.jspecify.annotations.NullMarked;
