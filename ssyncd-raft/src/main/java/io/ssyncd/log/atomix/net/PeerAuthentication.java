package io.ssyncd.log.atomix.net;

import io.ssyncd.log.SharedKey;
import org.jspecify.annotations.Nullable;

/**
 * The means by which members authenticate each other.
 *
 * @param tls the TLS context, or null for plain text
 * @param key the shared key, or null if none is configured
 */
record PeerAuthentication(@Nullable Tls tls, @Nullable SharedKey key) {
  static final PeerAuthentication NONE = new PeerAuthentication(null, null);

  /**
   * The configuration setting and command-line option that specify the shared key file, as shown in
   * error messages.
   */
  static final String KEY_FILE_SETTING = "cluster.key-file (--key-file in pair mode)";
}
