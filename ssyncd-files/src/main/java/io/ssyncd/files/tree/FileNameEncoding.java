package io.ssyncd.files.tree;

import io.ssyncd.files.UnpublishablePath.UnpublishableReason;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;

/**
 * Checks the conversion between the bytes of file names and strings, which depends on the JVM's
 * locale.
 */
final class FileNameEncoding {
  static final Charset CHARSET = Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"));

  private FileNameEncoding() {}

  /** Returns whether a name converts to text and back without loss. */
  static boolean isDecodable(Path name) {
    try {
      return Path.of(name.toString()).equals(name);
    } catch (InvalidPathException e) {
      return false;
    }
  }

  /**
   * Returns whether a symbolic link's target converts to a string without loss. Redundant slashes,
   * which the conversion removes, do not count as a loss.
   */
  static boolean isDecodableLinkTarget(Path target) {
    return target.toString().indexOf('\uFFFD') < 0 || isDecodable(target);
  }

  static boolean hasControlCharacter(String name) {
    return name.chars().anyMatch(Character::isISOControl);
  }

  /** Returns whether the JVM's file name encoding can represent the path. */
  static boolean canEncode(String path) {
    return CHARSET.newEncoder().canEncode(path);
  }

  /**
   * Returns the reason to report for not publishing a file whose name cannot be decoded. If the
   * JVM's locale is not UTF-8, the locale is blamed ({@link UnpublishableReason#LOCALE}). Otherwise
   * the result is {@code causeInUtf8Locale}.
   */
  static UnpublishableReason diagnoseUndecodableFileName(UnpublishableReason causeInUtf8Locale) {
    return CHARSET.equals(StandardCharsets.UTF_8) ? causeInUtf8Locale : UnpublishableReason.LOCALE;
  }

  /**
   * Returns the last component of a path, with unusual bytes escaped as in {@code caf\xE9.html}.
   */
  static String escapedName(Path file) {
    String[] parts = file.toUri().getRawPath().split("/");
    return parts[parts.length - 1].replace("%20", " ").replace("%", "\\x");
  }
}
