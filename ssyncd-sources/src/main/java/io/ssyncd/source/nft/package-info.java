/**
 * Reads and writes nftables maps, encodes their elements as records, and reports their changes to
 * the cluster. Start with {@link NftSource}.
 *
 * <p>A standby reports only the elements that client traffic has changed. An element has changed if
 * its data differs from the replicated record, or if it expires more than 0.1 s after that record.
 *
 * <p>Reading and writing maps follows these rules:
 *
 * <ul>
 *   <li>The kernel's listing of a map can omit live elements while other elements expire. The
 *       daemon therefore looks up a missing element by its key, and replicates a deletion only if
 *       that lookup also finds nothing.
 *   <li>Each record includes the map's key type and data type, so that ssyncd can refuse to write
 *       it to a map with other types. The kernel checks only the lengths of keys and values, not
 *       their types. Records store packet marks in big-endian byte order.
 *   <li>To update an expiry time, the daemon deletes and adds the element in one transaction,
 *       because Linux 6.1 ignores the new time when an existing element is added again. If the
 *       local element expires later than the replicated one, the daemon does not overwrite it,
 *       because the client has reached this balancer more recently.
 * </ul>
 *
 * <p>A leader without the VIP refills a map that was flushed. It can miss the flush of a map whose
 * elements its own clients created, so it writes all records again, in the background, when the VIP
 * returns.
 */
@NullMarked
package io.ssyncd.source.nft;

import org.jspecify.annotations.NullMarked;
