/**
 * Error and warning collection that is shared by the writers of xt_recent tables and nftables maps.
 * Start with {@link ScopeWarnings}.
 */
@NullMarked
package io.ssyncd.sink;

import org.jspecify.annotations.NullMarked;
