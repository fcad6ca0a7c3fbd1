/**
 * Implements the TCP protocol of the legacy C++ ssyncd, and imports records from a legacy master.
 * Start with {@link ImportRun}; {@link PairFrame} describes the protocol.
 */
@NullMarked
package io.ssyncd.source.pair;

import org.jspecify.annotations.NullMarked;
