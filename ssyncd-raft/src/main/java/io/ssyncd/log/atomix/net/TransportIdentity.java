package io.ssyncd.log.atomix.net;

import java.util.Map;

/**
 * The local member's identity and the initial member addresses for a transport.
 *
 * @param cluster the cluster's name
 * @param self this member's name, a key of {@code members}
 * @param members the addresses of all members, by name
 */
public record TransportIdentity(String cluster, String self, Map<String, MemberEndpoint> members) {
  /** The maximum length of a cluster or member name in UTF-8 bytes. */
  public static final int MAX_NAME_BYTES = 255;

  public TransportIdentity {
    members = Map.copyOf(members);
    if (!members.containsKey(self)) {
      throw new IllegalArgumentException(self + " is not in the member list " + members.keySet());
    }
    requireValidNameLength("cluster", cluster);
    members.keySet().forEach(name -> requireValidNameLength("member", name));
  }

  /**
   * The address on which a member listens.
   *
   * @param host a host name or IP address
   * @param port the TCP port, from 1 to 65535
   */
  public record MemberEndpoint(String host, int port) {}

  private static void requireValidNameLength(String nameType, String name) {
    int bytes = name.getBytes(java.nio.charset.StandardCharsets.UTF_8).length;
    if (bytes == 0 || bytes > MAX_NAME_BYTES) {
      throw new IllegalArgumentException(
          "the "
              + nameType
              + " name has "
              + bytes
              + " bytes; 1 to "
              + MAX_NAME_BYTES
              + " are allowed");
    }
  }
}
