package io.ssyncd.node.internal;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A leader change as this member observed it. Times are accurate to about 125 ms, plus half a
 * second for events on other members.
 *
 * @param term the new leader's term
 * @param from the previous leader, or null if unknown
 * @param to the new leader
 * @param at when this member learned of the change
 * @param leaderlessMs how long no leader was known, after the previous leader's failure was
 *     detected
 * @param verifiedMs the time from {@code at} until the new leader had written all records to its
 *     proxy and kernel; null if that has not happened or was not observed
 * @param ingestingMs the time from {@code at} until the new leader started to replicate local
 *     changes; null if that has not happened or was not observed
 */
public record LeaderChange(
    long term,
    @Nullable String from,
    String to,
    Instant at,
    long leaderlessMs,
    @Nullable Long verifiedMs,
    @Nullable Long ingestingMs) {}
