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

  /**
   * Returns the key's value as a string, or {@code fallback} if the key is missing or its value is
   * invalid.
   *
   * @param fallback the default value
   */
  String string(String key, String fallback);

  /** Returns the key's value as a string, or empty if the key is missing. */
  Optional<String> string(String key);

  /** Returns a mandatory string. If the key is missing, records an error and returns {@code ""}. */
  String required(String key);

  /**
   * Returns the key's value as a boolean, or {@code fallback} if the key is missing or its value is
   * invalid.
   *
   * @param fallback the default value
   */
  boolean bool(String key, boolean fallback);

  /**
   * Returns the key's value as an integer, or {@code fallback} if the key is missing or its value
   * is invalid or out of range.
   *
   * @param fallback the default value
   * @param least the minimum allowed value, inclusive
   * @param most the maximum allowed value, inclusive
   */
  int integer(String key, int fallback, int least, int most);

  /**
   * Returns the key's value as a duration, or {@code fallback} if the key is missing or its value
   * is invalid or out of range.
   *
   * @param fallback the default value
   * @param least the minimum allowed value, inclusive
   * @param most the maximum allowed value, inclusive
   */
  Duration duration(String key, Duration fallback, Duration least, Duration most);

  /**
   * Returns the key's value as a file system path, or {@code fallback} if the key is missing. An
   * empty or invalid path is recorded as an error.
   *
   * @param fallback the default value
   */
  Path path(String key, String fallback);

  /**
   * Returns the key's value as a list of strings, or {@code fallback} if the key is missing or its
   * value is invalid.
   *
   * @param fallback the default value
   */
  List<String> strings(String key, List<String> fallback);

  /**
   * Returns the enum constant whose lower-case name is the key's value.
   *
   * @param fallback the default value
   * @param type the enum's class
   */
  <E extends Enum<E>> E word(String key, E fallback, Class<E> type);

  /**
   * Records an error for the value of a key.
   *
   * @param what the rest of a sentence that starts with the key's name, such as "must be a path"
   */
  void wrong(String key, String what);
}
