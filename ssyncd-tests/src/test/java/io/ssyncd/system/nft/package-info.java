/**
 * System tests of nftables load balancing, in which clients must keep their backends after a
 * failover. Start with {@link NftFarmTest}.
 */
@NullMarked
package io.ssyncd.system.nft;

import org.jspecify.annotations.NullMarked;
