package io.ssyncd.source.nft;

import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.util.List;

/** The ways to a kernel's maps: each has to do the same. */
enum NftAccessMethod {
  NETLINK {
    @Override
    NftMaps open(NetworkNamespace namespace) throws IOException, InterruptedException {
      return namespace.call(NetlinkMaps::new);
    }
  },
  PROGRAM {
    @Override
    NftMaps open(NetworkNamespace namespace) {
      return new NftProgramMaps(List.of("ip", "netns", "exec", namespace.name()));
    }
  };

  /** Those of a namespace. */
  abstract NftMaps open(NetworkNamespace namespace) throws IOException, InterruptedException;
}
