package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig.MemberAddress;
import java.util.Optional;

/**
 * What somebody says of itself who wants to be a member. As bytes, big-endian: {@code version u8 =
 * 1 | known u8, and if 1 the cluster's name | name | host | port u16 | witness u8}, names in UTF-8
 * behind a byte that counts them.
 *
 * @param cluster whose data it holds; empty if it holds none
 * @param name what it would like to be called; with a cluster: what it is called there
 * @param address where it listens
 */
public record Introduction(Optional<String> cluster, String name, MemberAddress address) {
  private static final byte VERSION = 1;
  private static final int MAX_BYTES = 2 + 3 * 256 + 3;

  byte[] encode() {
    FieldWriter to = new FieldWriter().u8(VERSION).flag(cluster.isPresent());
    cluster.ifPresent(to::name);
    return to.member(name, address).written();
  }

  /**
   * Reads an introduction.
   *
   * @throws IllegalArgumentException naming what is wrong with the bytes
   */
  static Introduction decode(byte[] bytes) {
    FieldReader from = new FieldReader("the join request", bytes, MAX_BYTES).version(VERSION);
    return new Introduction(
        from.flag() ? Optional.of(from.name()) : Optional.empty(), from.name(), from.address());
  }
}
