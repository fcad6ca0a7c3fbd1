package io.ssyncd.files.tree;

import io.ssyncd.files.Withheld.Cause;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;

/** Converts between the bytes of file names and text, which the JVM does by its locale. */
final class FileNames {
  static final Charset CHARSET = Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"));

  private FileNames() {}

  /** Returns whether a name converts to text and back without loss. */
  static boolean isText(Path name) {
    try {
      return Path.of(name.toString()).equals(name);
    } catch (InvalidPathException e) {
      return false;
    }
  }

  /** The same for a link's target, whose redundant slashes a conversion would remove. */
  static boolean isTextTarget(Path target) {
    return target.toString().indexOf('\uFFFD') < 0 || isText(target);
  }

  static boolean hasControlCharacter(String name) {
    return name.chars().anyMatch(Character::isISOControl);
  }

  /** Returns whether this process can address a file by this path. */
  static boolean canEncode(String path) {
    return CHARSET.newEncoder().canEncode(path);
  }

  /** Blames the locale for a name that is not text, unless the locale is UTF-8 already. */
  static Cause notText(Cause inUtf8) {
    return CHARSET.equals(StandardCharsets.UTF_8) ? inUtf8 : Cause.LOCALE;
  }

  /** Returns a file's own name, with unusual bytes escaped as in {@code caf\xE9.html}. */
  static String escaped(Path file) {
    String[] parts = file.toUri().getRawPath().split("/");
    return parts[parts.length - 1].replace("%20", " ").replace("%", "\\x");
  }
}
