package io.ssyncd.session;

import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Identifies one Pound farm, xt_recent table or nftables map. Records are counted, compared,
 * cleared and written per scope.
 *
 * @param kind the record kind
 * @param name in UTF-8, 1 to 26 bytes for a farm or 1 to 199 bytes for an xt_recent table, without
 *     a slash or NUL; for other kinds 1 to 255 bytes, without a NUL
 */
public record Scope(Kind kind, String name) implements Comparable<Scope> {
  /** A longer farm name overflows the socket path buffer of Pound 2.8a.15. */
  public static final int MAX_FARM_BYTES = 26;

  /**
   * {@code XT_RECENT_NAME_LEN} in the kernel's xt_recent.h is 200, including the terminating NUL.
   */
  public static final int MAX_TABLE_BYTES = 199;

  /** The log and snapshot formats store the length of a name in one byte. */
  public static final int MAX_NAME_BYTES = 255;

  public Scope {
    int bytes = name.getBytes(StandardCharsets.UTF_8).length;
    int maxBytes =
        switch (kind) {
          case HTTP -> MAX_FARM_BYTES;
          case RECENT -> MAX_TABLE_BYTES;
          default -> MAX_NAME_BYTES;
        };
    String what = kind == Kind.HTTP ? "farm" : "table";
    boolean isFile = kind.hasOwnEncoding();
    if (bytes == 0 || bytes > maxBytes) {
      throw new IllegalArgumentException(
          "a "
              + what
              + " name must have 1 to "
              + maxBytes
              + " bytes, but has "
              + bytes
              + ": "
              + quoteForMessage(name));
    }
    if (name.indexOf('\0') >= 0
        || isFile && (name.indexOf('/') >= 0 || name.equals(".") || name.equals(".."))) {
      throw new IllegalArgumentException(
          "a "
              + what
              + (isFile
                  ? " name must be a file name, without a slash or a NUL: "
                  : " name must not contain a NUL: ")
              + quoteForMessage(name));
    }
  }

  /** Returns the scope that identifies the named Pound farm. */
  public static Scope farm(String name) {
    return new Scope(Kind.HTTP, name);
  }

  /** Returns the scope that identifies the named xt_recent table. */
  public static Scope table(String name) {
    return new Scope(Kind.RECENT, name);
  }

  @Override
  public int compareTo(Scope other) {
    int byKind = kind.compareTo(other.kind);
    return byKind != 0 ? byKind : name.compareTo(other.name);
  }

  /** Returns the form that operators type, such as {@code http f1}. */
  @Override
  public String toString() {
    return kind.word() + " " + name;
  }

  private static String quoteForMessage(String name) {
    StringBuilder out = new StringBuilder("\"");
    name.chars()
        .limit(64)
        .forEach(
            c -> {
              if (Character.isISOControl(c)) {
                out.append(String.format("\\u%04x", c));
              } else {
                out.append((char) c);
              }
            });
    return out.append(name.length() > 64 ? "...\"" : "\"").toString();
  }

  // These two methods are written out for speed; see the package documentation.
  @Override
  public boolean equals(@Nullable Object other) {
    return this == other
        || (other instanceof Scope that && kind == that.kind && name.equals(that.name));
  }

  @Override
  public int hashCode() {
    return kind.ordinal() * 31 + name.hashCode();
  }
}
