package io.ssyncd.testkit.mishap;

import java.util.Locale;

/**
 * The mechanism that keeps a client on one backend. The test runs one farm for each mechanism, on
 * its own port of the VIP.
 */
enum FarmKind {
  /** Pound, which identifies a client by a cookie. */
  HTTP(80),
  /** An nftables map, which identifies a client by its address. */
  NFT(81),
  /** One xt_recent table per backend holds the IP addresses of that backend's clients. */
  RECENT(82),
  /** A stick table of HAProxy, which identifies a client by a cookie. */
  HAPROXY(83);

  private final int port;

  FarmKind(int port) {
    this.port = port;
  }

  int port() {
    return port;
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
