/**
 * Writes replicated elements into nftables maps with their remaining lifetime. Start with {@link
 * NftSink}. {@code NftDesiredElements} holds the replicated elements for a map. {@code NftMapSync}
 * updates the map in chunks through an {@code NftElementWriter}, and verifies the result. {@code
 * NftMapEraser} deletes elements at an operator's request.
 */
@NullMarked
package io.ssyncd.sink.nft;

import org.jspecify.annotations.NullMarked;
