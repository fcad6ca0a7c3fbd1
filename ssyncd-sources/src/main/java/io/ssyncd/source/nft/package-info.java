/**
 * nftables maps: how they are read and written, what the cluster keeps of their elements, and the
 * source that ingests from them.
 *
 * <p>In standby mode, an element counts as changed by a client if its data differs from the
 * replicated record or it expires more than 0.1 s later.
 */
@NullMarked
package io.ssyncd.source.nft;

import org.jspecify.annotations.NullMarked;
