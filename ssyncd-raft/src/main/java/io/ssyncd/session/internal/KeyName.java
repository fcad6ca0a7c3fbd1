package io.ssyncd.session.internal;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.SessionKey;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.util.HexFormat;

/**
 * Gives a session key a name that is safe to show in reports and logs, because the key itself may
 * be a password. This pseudonym is a hash with a random per-process salt. It stays the same until
 * the process exits, and a reader of the log cannot test guessed keys against it.
 */
public final class KeyName {
  /**
   * The length of the hash that replaces a session key in logs. Four bytes make a collision among
   * 10,000 sessions unlikely.
   */
  private static final int PSEUDONYM_BYTES = 4;

  private static final byte[] SALT = new byte[16];

  static {
    new SecureRandom().nextBytes(SALT);
  }

  private KeyName() {}

  /**
   * Returns the salted hash that replaces a session key in logs and reports. The hash also covers
   * the farm, listener and service. An attacker therefore cannot confirm a guessed key by sending
   * it to another Pound service and comparing the logged hashes.
   */
  public static String of(HttpKey key) {
    String service = key.farm() + '/' + key.listener() + '/' + key.service() + '/';
    return computePseudonym(Bytes.utf8(service), key.key());
  }

  /** Returns the pseudonym of a record key of any kind. */
  public static String of(SessionKey key) {
    if (key instanceof HttpKey http) {
      return of(http);
    }
    Bytes keyBytes = key instanceof OpaqueKey opaque ? opaque.key() : ((RecentKey) key).address();
    return computePseudonym(Bytes.utf8(key.kind().word() + '/' + key.scopeName() + '/'), keyBytes);
  }

  /** Returns the pseudonym of raw key bytes, as eight hexadecimal digits. */
  public static String of(Bytes key) {
    return computePseudonym(Bytes.EMPTY, key);
  }

  private static String computePseudonym(Bytes service, Bytes key) {
    MessageDigest digest = sha256();
    digest.update(SALT);
    digest.update(service.toArray());
    digest.update(key.toArray());
    return HexFormat.of().formatHex(digest.digest(), 0, PSEUDONYM_BYTES);
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("this Java runtime does not support SHA-256", e);
    }
  }
}
