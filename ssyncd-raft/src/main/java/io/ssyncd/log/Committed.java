package io.ssyncd.log;

/**
 * The result of a successful proposal. A quorum has stored the entry, and the local state machine
 * has applied it or will apply it.
 *
 * @param index the entry's log index
 * @param outcome the result of applying the entry to the state machine
 */
public record Committed(long index, Outcome outcome) {}
