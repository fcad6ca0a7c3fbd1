package io.ssyncd.source.nft;

import java.io.IOException;

/** Opens access to the nftables maps of a network namespace, for use by the calling thread. */
@FunctionalInterface
public interface MapsOpener {
  /**
   * Opens the maps. The caller must close the result.
   *
   * @throws IOException if the maps cannot be read
   */
  NftMaps open() throws IOException;
}
