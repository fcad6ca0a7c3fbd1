package io.ssyncd.session;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.util.HexFormat;

/**
 * Names a session in reports and logs without telling its key, which may be a password. The same
 * key has the same name for the life of this process, and another one in the next: nobody who reads
 * a log can try keys against it.
 */
public final class KeyName {
  /** Among 10,000 sessions it takes luck for two to share a name. */
  private static final int BYTES = 4;

  private static final byte[] SALT = new byte[16];

  static {
    new SecureRandom().nextBytes(SALT);
  }

  private KeyName() {}

  /**
   * The name of a session. The same key in another service has another one: nobody can have a guess
   * of his kept there, and compare names.
   */
  public static String of(HttpKey key) {
    String service = key.farm() + '/' + key.listener() + '/' + key.service() + '/';
    return of(Bytes.utf8(service), key.key());
  }

  /** The same of a record of any kind. */
  public static String of(SessionKey key) {
    if (key instanceof HttpKey http) {
      return of(http);
    }
    Bytes its = key instanceof OpaqueKey opaque ? opaque.key() : ((RecentKey) key).address();
    return of(Bytes.utf8(key.kind().word() + '/' + key.scopeName() + '/'), its);
  }

  /** Eight hexadecimal digits. */
  public static String of(Bytes key) {
    return of(Bytes.EMPTY, key);
  }

  private static String of(Bytes service, Bytes key) {
    MessageDigest digest = sha256();
    digest.update(SALT);
    digest.update(service.toArray());
    digest.update(key.toArray());
    return HexFormat.of().formatHex(digest.digest(), 0, BYTES);
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("this Java runtime does not support SHA-256", e);
    }
  }
}
