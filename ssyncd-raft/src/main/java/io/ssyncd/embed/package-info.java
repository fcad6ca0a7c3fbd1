/**
 * Replicated maps, transactions and leases inside your own program. Start with {@link
 * io.ssyncd.embed.ClusterMember}, and use {@link io.ssyncd.embed.TestCluster} in your tests.
 */
@NullMarked
package io.ssyncd.embed;

import org.jspecify.annotations.NullMarked;
