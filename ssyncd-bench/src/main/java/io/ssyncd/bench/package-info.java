/**
 * Microbenchmarks and system benchmarks of ssyncd. Start with {@link SystemBench}, which runs the
 * selected benchmarks and prints their results as JSON.
 *
 * <p>A slow result never fails a run. Failed checks do, with exit code 1. The {@code cost} and
 * {@code rates} benchmarks fail on an election or a missing record, and {@code cost} also if its
 * load falls behind. The {@code failover} benchmark fails if a client reaches the wrong backend.
 * The {@code upgrade} benchmark fails on a wrong backend or a failed request. The {@code
 * directories} benchmarks fail if the copies differ, and {@code directories-sessions} also on an
 * election. The {@code catch-up} benchmark fails if the member is still behind after 90 s.
 *
 * <p>JSON field names include their unit, such as {@code S} for seconds in {@code startS}. The less
 * obvious fields are explained in the class that measures them, such as {@link LatencyBenchmark}.
 */
@NullMarked
package io.ssyncd.bench;

import org.jspecify.annotations.NullMarked;
