package io.ssyncd.source.settings;

import io.ssyncd.source.KindSettings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.BiFunction;

/**
 * A configuration key with its parser. The factory methods derive the parser and the reference's
 * type and default from the same arguments. Pass the result to {@link SettingGroup#add}.
 *
 * @param name the path below the group's section; an upper-case component stands for a name that
 *     the operator chooses
 * @param type the accepted values, as the reference describes them
 * @param defaultValue the default, as the reference describes it; empty if there is none
 * @param parser reads a key from a section; records errors in the section instead of throwing
 */
public record Setting<T>(
    String name,
    String type,
    String defaultValue,
    boolean required,
    BiFunction<KindSettings, String, T> parser) {

  /** Validates or converts a key's value, and records errors in the section. */
  public interface Converter<T, R> {
    R convert(KindSettings section, String key, T value);
  }

  public static <T> Setting<T> of(
      String name, String type, String defaultValue, BiFunction<KindSettings, String, T> parser) {
    return new Setting<>(name, type, defaultValue, /* required= */ false, parser);
  }

  /** The parser must report a missing key. */
  public static <T> Setting<T> required(
      String name, String type, BiFunction<KindSettings, String, T> parser) {
    return new Setting<>(name, type, "", /* required= */ true, parser);
  }

  public static Setting<String> requiredText(String name) {
    return required(name, "text", KindSettings::required);
  }

  public static Setting<Optional<String>> optionalText(String name) {
    return text(name, "").optional();
  }

  public static Setting<String> text(String name, String fallback) {
    return of(name, "text", fallback, (in, key) -> in.string(key, fallback));
  }

  public static Setting<Path> path(String name, String fallback) {
    return of(name, "path", fallback, (in, key) -> in.path(key, fallback));
  }

  public static Setting<Boolean> bool(String name, boolean fallback) {
    return of(name, "true or false", "" + fallback, (in, key) -> in.bool(key, fallback));
  }

  public static Setting<Integer> integer(String name, int fallback, int min, int max) {
    String type = "number, " + min + " to " + max;
    return of(name, type, "" + fallback, (in, key) -> in.integer(key, fallback, min, max));
  }

  public static Setting<Duration> duration(
      String name, Duration fallback, Duration min, Duration max) {
    String type = "duration, " + format(min) + " to " + format(max);
    return of(name, type, format(fallback), (in, key) -> in.duration(key, fallback, min, max));
  }

  public static Setting<List<String>> list(String name, String... fallback) {
    List<String> items = List.of(fallback);
    return of(name, "list", String.join(", ", items), (in, key) -> in.strings(key, items));
  }

  /** Accepts the name of any constant of the default's enum, ignoring case. */
  public static <E extends Enum<E>> Setting<E> word(String name, E fallback) {
    Class<E> type = fallback.getDeclaringClass();
    List<String> words = Arrays.stream(type.getEnumConstants()).map(Enum::name).toList();
    return of(
        name,
        "one of " + String.join(", ", words).toLowerCase(Locale.ROOT),
        fallback.name().toLowerCase(Locale.ROOT),
        (in, key) -> in.word(key, fallback, type));
  }

  /** Accepts exactly the given words, which may contain hyphens. */
  public static Setting<String> choice(String name, String fallback, List<String> words) {
    return text(name, fallback)
        .withType("one of " + String.join(", ", words))
        .map(
            (section, key, text) -> {
              if (words.contains(text)) {
                return text;
              }
              section.wrong(key, "must be one of " + words + ", not \"" + text + "\"");
              return fallback;
            });
  }

  public Setting<T> withType(String description) {
    return new Setting<>(name, description, defaultValue, required, parser);
  }

  /** Changes only the reference, for a default that is not a fixed value. */
  public Setting<T> withDefaultText(String description) {
    return new Setting<>(name, type, description, required, parser);
  }

  public <R> Setting<R> withParser(BiFunction<KindSettings, String, R> other) {
    return new Setting<>(name, type, defaultValue, required, other);
  }

  public <R> Setting<R> map(Converter<T, R> converter) {
    return withParser((section, key) -> converter.convert(section, key, read(section, key)));
  }

  /** Makes a missing key empty. The former default then only replaces an invalid value. */
  public Setting<Optional<T>> optional() {
    return withDefaultText("")
        .withParser((in, key) -> in.has(key) ? Optional.of(read(in, key)) : Optional.empty());
  }

  /** Returns the last component of the name. */
  public String key() {
    return name.substring(name.lastIndexOf('.') + 1);
  }

  /** Reads the value from the innermost section, which directly contains the key. */
  public T read(KindSettings section) {
    return read(section, key());
  }

  /** Reads the value of a key whose name the operator has chosen. */
  public T read(KindSettings section, String key) {
    return parser.apply(section, key);
  }

  public boolean isSet(KindSettings section) {
    return section.has(key());
  }

  /** Records an error for this key, as {@link KindSettings#wrong} does. */
  public void reject(KindSettings section, String what) {
    section.wrong(key(), what);
  }

  public String describeTypeAndDefault() {
    String rest =
        required ? "; required" : defaultValue.isEmpty() ? "" : "; default " + defaultValue;
    return Character.toUpperCase(type.charAt(0)) + type.substring(1) + rest + ".";
  }

  /** Formats a duration in configuration file syntax, such as {@code 5 min}. */
  public static String format(Duration time) {
    long ms = time.toMillis();
    if (ms % 3_600_000 == 0 && ms > 0) {
      return ms / 3_600_000 + " h";
    } else if (ms % 60_000 == 0 && ms > 0) {
      return ms / 60_000 + " min";
    }
    return ms % 1000 == 0 ? ms / 1000 + " s" : ms + " ms";
  }
}
