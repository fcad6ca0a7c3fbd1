/**
 * Writes sessions into the local Pound: compares by a dump, sends what is missing or older and what
 * the farm's configuration allows, reads back by a second dump. {@link
 * io.ssyncd.sink.pound.PoundEndpoint} puts source and sink of a farm on one link.
 *
 * <p>Standby sync compares only the sessions that log entries changed or that Pound dropped, up to
 * 65,536; beyond that it compares all sessions. A written session counts as present until a dump
 * shows otherwise. At most 32 KB are in flight, so that a promotion does not wait for them. One
 * write refreshes at most 100 sessions (1,000 in a promotion) whose time moved by less than a
 * quarter of the TTL, because refreshes would otherwise keep Pound busy.
 *
 * <p>A Pound counts as having traffic while the host holds the VIP and for 5 s after a client
 * event. If the VIP holder is unknown, it also counts for 5 s after the member led. Such a Pound
 * gets a pause as long as each write. With {@code http.adopt = never}, standby sync does not write
 * it.
 *
 * <p>A rejected session is reported by a salted hash, because its key may be a password. A listing
 * from {@code poundctl} supplements the verifying dump but cannot replace it, because only a dump
 * makes Pound resume its session events.
 *
 * <p>A Pound that sends no session events is probed again after 5 s, with a backoff of up to a
 * minute. Each probe leaves a session that Pound's expiry sweep removes. An interrupted write is
 * followed by a dump, because client events may have been lost. If {@code poundctl} fails, the dump
 * alone verifies the write. An expired session is counted but is not a refusal, so it does not
 * cause exit code 65.
 */
@NullMarked
package io.ssyncd.sink.pound;

import org.jspecify.annotations.NullMarked;
