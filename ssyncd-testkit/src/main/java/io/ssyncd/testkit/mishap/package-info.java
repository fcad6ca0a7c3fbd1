/**
 * The mishap drill: three balancers with real keepalived, kernel rules, Pound and clients. It
 * checks that exit code 0 of {@code status} means that a failover would lose nothing. It drives the
 * daemons through their documented interfaces only, so it also runs against earlier releases.
 */
@NullMarked
package io.ssyncd.testkit.mishap;

import org.jspecify.annotations.NullMarked;
