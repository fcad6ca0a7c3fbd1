/**
 * The state machine and the request pipeline behind the replicated maps and leases. This package is
 * internal.
 */
@NullMarked
package io.ssyncd.embed.internal;

import org.jspecify.annotations.NullMarked;
