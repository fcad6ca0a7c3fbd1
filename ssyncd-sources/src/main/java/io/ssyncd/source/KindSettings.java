package io.ssyncd.source;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Reads the configuration section of one record kind, such as {@code http} or {@code nft}. For an
 * invalid value, a getter records an error with file, line and key, and returns the default. A key
 * that is never read is also an error. Any error prevents the daemon from starting.
 */
public interface KindSettings {
  /** Returns whether the configuration file contains this section. */
  boolean present();

  /** Returns whether this section contains the key. */
  boolean has(String key);

  /** Returns all keys, for a section whose keys are user-chosen names. */
  List<String> names();

  /** Returns a nested section, which is empty if the file does not contain it. */
  KindSettings section(String key);

  String string(String key, String fallback);

  Optional<String> string(String key);

  /** Returns a mandatory string. If the key is missing, records an error and returns {@code ""}. */
  String required(String key);

  boolean bool(String key, boolean fallback);

  int integer(String key, int fallback, int least, int most);

  Duration duration(String key, Duration fallback, Duration least, Duration most);

  Path path(String key, String fallback);

  List<String> strings(String key, List<String> fallback);

  /** Returns the enum constant whose lower-case name is the key's value. */
  <E extends Enum<E>> E word(String key, E fallback, Class<E> type);

  /**
   * Records an error for the value of a key.
   *
   * @param what the rest of a sentence that starts with the key's name, such as "must be a path"
   */
  void wrong(String key, String what);
}
