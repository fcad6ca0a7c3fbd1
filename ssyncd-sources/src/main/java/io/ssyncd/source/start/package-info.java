/**
 * Tracks when a proxy or kernel table started empty and when it was restored, as the input of
 * {@link io.ssyncd.table.Staleness}. Internal API. Start with {@link ProxyStart}.
 *
 * <p>{@code ProxyStart} supplies {@code Staleness.judge} with the start of a proxy and the time of
 * its first restore. The verdict {@code PROVISIONAL} takes effect in two places:
 *
 * <ul>
 *   <li>Each write replaces provisional records until the proxy is restored. A restore without a
 *       quorum counts only for the records that are no newer than the local replica's newest one,
 *       because that replica may lack later ones.
 *   <li>Each local record passes {@code Endpoint.correctIfProvisional} as it leaves the leader's
 *       ingest queue or a follower's forwarding queue. The verdict depends only on times, so it
 *       also holds for a record that was queued before the restore. A member forwards nothing until
 *       it has applied the committed log once.
 * </ul>
 *
 * <p>The member that holds the proxy decides, so the log and the requests between members carry
 * nothing new.
 */
@NullMarked
package io.ssyncd.source.start;

import org.jspecify.annotations.NullMarked;
