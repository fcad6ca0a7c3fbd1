/**
 * A fault injection test (the "mishap drill") with three balancers, real keepalived, kernel rules,
 * Pound, HAProxy and clients. The test checks that a failover loses nothing whenever {@code
 * ssyncdctl status} exits with 0. It drives the daemons only through their documented interfaces,
 * so it also runs against earlier releases. Start with {@link MishapDrill}.
 *
 * <p>Several drills can run side by side, but on an overloaded host a round can exceed the time
 * limits. Replay such a round with no other drill running before you report a bug. The data
 * directories are on tmpfs, so the drill does not measure the cost of fsync. To add a mishap,
 * define its name and the code that causes and undoes it in {@code MishapCatalog}.
 *
 * <p>The mode {@code mistakes} needs no catalogue. After {@code status} and {@code drill}, it puts
 * the other standby into maintenance mode and kills the leader. After a detected mistake, it only
 * cuts the leader's link. The summary lists the harmful mistakes that {@code status} did not catch.
 * {@code pound.cfg} is edited only with a real Pound.
 */
@NullMarked
package io.ssyncd.testkit.mishap;

import org.jspecify.annotations.NullMarked;
