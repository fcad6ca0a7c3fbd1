package io.ssyncd.haproxy.override;

/**
 * An entry of a map or an ACL.
 *
 * @param value empty for an ACL
 */
record MapEntry(String key, String value) {
  /** Omits the key and the value, because they are secrets. */
  @Override
  public String toString() {
    return "a map entry";
  }
}
