package io.ssyncd.testkit.differential;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * One request of a client. It carries the client's identity in every form that a site can use.
 *
 * @param loginServer the server on which the client logs in, or empty for a returning client
 */
record Request(Site site, int client, Site.Route route, String path, String loginServer) {
  private static final byte[] PROXY_SIGNATURE =
      "\r\n\r\n\0\r\nQUIT\n".getBytes(StandardCharsets.US_ASCII);

  static String address(Site site, int client) {
    return site.has(Site.Trait.IPV6)
        ? "2001:db8::" + Integer.toHexString(client)
        : "198.18." + client / 256 + "." + client % 256;
  }

  /** The number comes first, so that keys stay distinct if a table truncates them. */
  static String sessionKey(Site site, int client) {
    return ("c" + client + "-" + "0aZ_".repeat(site.keyLength())).substring(0, site.keyLength());
  }

  /** Returns the header of version 2 of the PROXY protocol, which gives the client its address. */
  byte[] proxyHeader() {
    boolean ipv6 = site.has(Site.Trait.IPV6);
    ByteBuffer body = ByteBuffer.allocate(128);
    for (int host : new int[] {client, 0xffff}) {
      if (ipv6) {
        body.putInt(0x20010db8).putLong(0).putInt(host);
      } else {
        body.put((byte) 198).put((byte) 18).putShort((short) host);
      }
    }
    body.putShort((short) 40_000).putShort((short) route.port());
    if (!loginServer.isEmpty()) {
      byte[] uniqueId = loginServer.getBytes(StandardCharsets.US_ASCII);
      body.put((byte) 0x05).putShort((short) uniqueId.length).put(uniqueId);
    }
    body.flip();
    return ByteBuffer.allocate(PROXY_SIGNATURE.length + 4 + body.remaining())
        .put(PROXY_SIGNATURE)
        .put((byte) 0x21)
        .put((byte) (ipv6 ? 0x21 : 0x11))
        .putShort((short) body.remaining())
        .put(body)
        .array();
  }

  byte[] httpMessage() {
    String key = sessionKey(site, client);
    return String.join(
            "\r\n",
            "GET " + path + "?sid=" + key + " HTTP/1.1",
            "Host: " + route.host(),
            "Cookie: SID=" + key,
            "X-Api-Key: " + key,
            // The product overflows, so that the keys cover the whole range of 32 bits.
            "X-Tenant: " + Integer.toUnsignedString(client * 0x9e3779b1),
            "\r\n")
        .getBytes(StandardCharsets.US_ASCII);
  }
}
