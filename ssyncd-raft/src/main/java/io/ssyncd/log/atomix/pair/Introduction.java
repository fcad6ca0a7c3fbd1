package io.ssyncd.log.atomix.pair;

import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.atomix.codec.MemberFields;
import io.ssyncd.log.atomix.net.ClusterJoinClient;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Optional;

/**
 * The join request with which a host introduces itself to a cluster. A host sends it if its Raft
 * log is empty or outdated. The encoding is big-endian and has these fields:
 *
 * <ul>
 *   <li>the format version, which is 1 (1 byte)
 *   <li>whether a cluster name follows (1 byte), then that name if so
 *   <li>the host's name and address, encoded like a member in {@code MemberList}
 * </ul>
 *
 * <p>Names are UTF-8 with a one-byte length prefix.
 *
 * @param cluster the cluster whose data the host has, or empty if it has no data
 * @param name the host's member name in that cluster, or otherwise its preferred name
 * @param address the address on which the host listens
 */
public record Introduction(Optional<String> cluster, String name, MemberAddress address) {
  private static final byte VERSION = 1;
  private static final int MAX_BYTES = 2 + 3 * 256 + 3;

  /**
   * Sends this join request, and blocks for at most a few seconds.
   *
   * @param to the address of a running member
   * @param key the shared key that both hosts must have, if any
   * @throws IOException if the request fails; the message is suitable for an operator
   */
  public Introduced sendTo(InetSocketAddress to, Optional<SharedKey> key) throws IOException {
    InetAddress from = InetAddress.getByName(address.host());
    byte[] response = ClusterJoinClient.sendJoinRequest(name, from, to, key, encode());
    try {
      return Introduced.decodeJoinResponse(response);
    } catch (IllegalArgumentException e) {
      throw new IOException("the join request got an invalid response: " + e.getMessage(), e);
    }
  }

  public byte[] encode() {
    FieldWriter to = new FieldWriter().writeU8(VERSION).writeBoolean(cluster.isPresent());
    cluster.ifPresent(to::writeName);
    return MemberFields.write(to, name, address).toByteArray();
  }

  /**
   * Decodes a join request.
   *
   * @throws IllegalArgumentException if the bytes are malformed
   */
  public static Introduction decodeJoinRequest(byte[] bytes) {
    FieldReader from =
        new FieldReader("the join request", bytes, MAX_BYTES).requireVersion(VERSION);
    return new Introduction(
        from.readBoolean() ? Optional.of(from.readName()) : Optional.empty(),
        from.readName(),
        MemberFields.readAddress(from));
  }
}
