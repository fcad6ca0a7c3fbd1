package io.ssyncd.source.nft;

import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.util.List;

/** The two ways to access the kernel's nftables maps. Both must behave identically. */
enum NftAccessMethod {
  NETLINK {
    @Override
    NftMaps open(NetworkNamespace namespace) throws IOException, InterruptedException {
      return namespace.callInNamespace(NetlinkNftMaps::new);
    }
  },
  PROGRAM {
    @Override
    NftMaps open(NetworkNamespace namespace) {
      return new CommandLineNftMaps(List.of("ip", "netns", "exec", namespace.name()));
    }
  };

  /** Opens the nftables maps of the given network namespace. */
  abstract NftMaps open(NetworkNamespace namespace) throws IOException, InterruptedException;
}
