package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.nio.charset.StandardCharsets;

/** The kinds of overrides, in the order in which a new process receives them. */
public enum OverrideKind {
  /** Certificates and their entries in a {@code crt-list}. A scope is one of the two. */
  CERTIFICATES(Kind.HAPROXY_CERT),

  /** The entries of maps and ACLs. A scope is a file. */
  MAPS(Kind.HAPROXY_MAP),

  /** Servers and their settings. A scope is a backend. An added server can need a certificate. */
  SERVERS(Kind.HAPROXY_SERVER);

  private final Kind kind;

  OverrideKind(Kind kind) {
    this.kind = kind;
  }

  public Kind recordKind() {
    return kind;
  }

  /** Returns the scope for a name that HAProxy uses. */
  Scope scopeOf(String name) throws RefusedCommandException {
    String text = Bytes.of(name.getBytes(StandardCharsets.ISO_8859_1)).text();
    if (name.isEmpty() || name.length() > Scope.MAX_NAME_BYTES || !asBytes(text).equals(name)) {
      throw new RefusedCommandException(
          "it needs a name of 1 to " + Scope.MAX_NAME_BYTES + " bytes in UTF-8");
    }
    return new Scope(kind, text);
  }

  /** Returns the name that HAProxy uses for a scope. */
  static String nameOf(Scope scope) {
    return asBytes(scope.name());
  }

  private static String asBytes(String text) {
    return Bytes.utf8(text).latin1();
  }
}
