package io.ssyncd.daemon.settings;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigList;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigOrigin;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueType;
import io.ssyncd.cli.Nearest;
import io.ssyncd.source.KindSettings;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One section of the configuration file, read key by key. The section tracks the keys that were
 * read, so that {@link #end()} can report unknown keys. Errors are collected rather than thrown, so
 * that one run shows all errors.
 */
final class Section implements KindSettings {
  private final String path;
  private final @Nullable ConfigObject object;

  /**
   * The section before substitutions, used for line numbers in errors. After substitution, a value
   * has the line number of the key that it refers to.
   */
  private final @Nullable ConfigObject written;

  private final ConfigOrigin origin;
  private final List<String> problems;
  private final AskedKeys asked;

  /** The effective value of each key that was read, including defaults. */
  private final SortedMap<String, String> values;

  private final Set<String> known = new LinkedHashSet<>();

  /**
   * Caches the subsections, so that several readers of one subsection share its set of known keys.
   */
  private final Map<String, Section> sections = new LinkedHashMap<>();

  private Section(
      String path,
      @Nullable ConfigObject object,
      @Nullable ConfigObject written,
      ConfigOrigin origin,
      List<String> problems,
      AskedKeys asked,
      SortedMap<String, String> values) {
    this.asked = asked;
    this.values = values;
    this.path = path;
    this.object = object;
    this.written = written;
    this.origin = origin;
    this.problems = problems;
  }

  /**
   * Returns the section that represents the whole file.
   *
   * @param object the configuration after substitutions
   * @param written the configuration before substitutions
   * @param asked records the keys that are read
   * @param values receives the effective value of each key
   */
  static Section root(
      ConfigObject object,
      ConfigObject written,
      List<String> problems,
      AskedKeys asked,
      SortedMap<String, String> values) {
    return new Section("", object, written, object.origin(), problems, asked, values);
  }

  /** Returns whether the configuration file contains this section. */
  @Override
  public boolean present() {
    return object != null;
  }

  @Override
  public boolean has(String key) {
    return value(key) != null;
  }

  /**
   * Returns the section's keys in file order. Used for sections whose keys are operator-chosen
   * names, such as members.
   */
  @Override
  public List<String> names() {
    List<String> names = new ArrayList<>();
    if (object != null) {
      names.addAll(object.keySet());
      names.sort(
          Comparator.<String>comparingInt(name -> originOf(name).lineNumber())
              .thenComparing(Comparator.naturalOrder()));
      known.addAll(names);
      names.forEach(name -> values.put(pathOf(name), ""));
    }
    return names;
  }

  @Override
  public Section section(String key) {
    return sections.computeIfAbsent(key, this::found);
  }

  private Section found(String key) {
    ConfigValue value = value(key);
    asked.section(pathOf(key));
    if (value == null) {
      return new Section(pathOf(key), null, null, origin, problems, asked, values);
    }
    if (value instanceof ConfigObject found) {
      ConfigObject before = asWritten(key) instanceof ConfigObject same ? same : null;
      return new Section(pathOf(key), found, before, found.origin(), problems, asked, values);
    }
    problem(value.origin(), key, "must be a section: " + key + " { ... }");
    return new Section(pathOf(key), null, null, value.origin(), problems, asked, values);
  }

  @Override
  public String string(String key, String fallback) {
    asked.read(pathOf(key), "text", fallback);
    return scalar(key, fallback, () -> atomic(key).getString("v"));
  }

  @Override
  public Optional<String> string(String key) {
    return has(key) ? Optional.of(string(key, "")) : Optional.empty();
  }

  /**
   * Returns a mandatory string. If the value is missing or empty, records an error and returns an
   * empty string.
   */
  @Override
  public String required(String key) {
    asked.required(pathOf(key));
    if (!has(key)) {
      problem(origin, key, "is missing");
      return "";
    }
    return told(key, scalar(key, "", () -> atomic(key).getString("v")));
  }

  /**
   * Returns the text, and records an error if the key is set to an empty string, as can happen with
   * an unset variable.
   */
  private String told(String key, String text) {
    if (text.isEmpty() && has(key)) {
      problem(originOf(key), key, "is empty");
    }
    return text;
  }

  @Override
  public boolean bool(String key, boolean fallback) {
    asked.read(pathOf(key), "true or false", Boolean.toString(fallback));
    return scalar(key, fallback, () -> atomic(key).getBoolean("v"));
  }

  @Override
  public int integer(String key, int fallback, int least, int most) {
    asked.read(pathOf(key), "number, " + least + " to " + most, Integer.toString(fallback));
    int number = scalar(key, fallback, () -> atomic(key).getInt("v"));
    return within(key, number, fallback, number >= least && number <= most, least + " and " + most);
  }

  /** Reads a size such as {@code 64 MiB} and returns the number of bytes. */
  long bytes(String key, long fallback, long least, long most) {
    asked.read(
        pathOf(key),
        "size, " + SettingsReference.text(least) + " to " + SettingsReference.text(most),
        SettingsReference.text(fallback));
    long size = scalar(key, fallback, () -> atomic(key).getBytes("v"));
    return within(
        key,
        size,
        fallback,
        size >= least && size <= most,
        SettingsReference.text(least) + " and " + SettingsReference.text(most));
  }

  @Override
  public Duration duration(String key, Duration fallback, Duration least, Duration most) {
    asked.read(
        pathOf(key),
        "duration, " + SettingsReference.text(least) + " to " + SettingsReference.text(most),
        SettingsReference.text(fallback));
    Duration time = scalar(key, fallback, () -> atomic(key).getDuration("v"));
    boolean fits = time.compareTo(least) >= 0 && time.compareTo(most) <= 0;
    return within(
        key,
        time,
        fallback,
        fits,
        SettingsReference.text(least) + " and " + SettingsReference.text(most));
  }

  @Override
  public Path path(String key, String fallback) {
    String text = told(key, string(key, fallback));
    asked.read(pathOf(key), "path", fallback);
    try {
      return Path.of(text);
    } catch (InvalidPathException e) {
      problem(originOf(key), key, "is not a valid path: " + e.getReason());
      return Path.of(fallback);
    }
  }

  @Override
  public List<String> strings(String key, List<String> fallback) {
    asked.read(pathOf(key), "list", String.join(", ", fallback));
    return scalar(key, fallback, () -> atomic(key).getStringList("v"));
  }

  /** Returns whether the value is {@code []}, as opposed to missing or of another type. */
  boolean isEmptyList(String key) {
    return value(key) instanceof ConfigList list && list.isEmpty();
  }

  /**
   * Reads a list of strings, treating a single string as a list of one. Returns an empty list if
   * the key is missing.
   */
  List<String> oneOrMore(String key) {
    ConfigValue value = value(key);
    boolean one = value != null && value.valueType() != ConfigValueType.LIST;
    return one ? List.of(string(key, "")) : strings(key, List.of());
  }

  @Override
  public <E extends Enum<E>> E word(String key, E fallback, Class<E> type) {
    String text = string(key, fallback.name());
    asked.read(
        pathOf(key),
        SettingsReference.words(type.getEnumConstants()),
        fallback.name().toLowerCase(Locale.ROOT));
    for (E constant : type.getEnumConstants()) {
      if (constant.name().equalsIgnoreCase(text)) {
        values.put(pathOf(key), constant.name().toLowerCase(Locale.ROOT));
        return constant;
      }
    }
    List<String> words = new ArrayList<>();
    for (E constant : type.getEnumConstants()) {
      words.add(constant.name().toLowerCase(Locale.ROOT));
    }
    problem(originOf(key), key, "must be one of " + words + ", not \"" + text + "\"");
    return fallback;
  }

  /** Returns the key's full path without the prefix {@code ssyncd}. */
  String name(String key) {
    return pathOf(key).replaceFirst("^ssyncd\\.", "");
  }

  /** Records a configuration error for the key. */
  @Override
  public void wrong(String key, String what) {
    known.add(key);
    problem(originOf(key), key, what);
  }

  /**
   * Records an error for each key in this section that was never read. Call this method after
   * reading all keys.
   */
  void end() {
    if (object == null) {
      return;
    }
    for (String key : new TreeSet<>(object.keySet())) {
      if (!known.contains(key)) {
        String meant = Nearest.to(key, known).map(k -> "; did you mean " + k + "?").orElse("");
        problem(originOf(key), key, "is unknown" + meant);
      }
    }
  }

  /** Records an error for each unknown key, first in the subsections and then in this section. */
  void endAll() {
    sections.values().forEach(Section::endAll);
    end();
  }

  private @Nullable ConfigValue value(String key) {
    known.add(key);
    asked.looked(pathOf(key));
    ConfigValue value = object == null ? null : object.get(key);
    return value == null || value.valueType() == ConfigValueType.NULL ? null : value;
  }

  private Config atomic(String key) {
    ConfigValue value = value(key);
    if (value == null) {
      throw new IllegalStateException(key + " was read although it is not set");
    }
    return value.atKey("v");
  }

  private <T> T scalar(String key, T fallback, Supplier<T> read) {
    T found = found(key, fallback, read);
    values.put(
        pathOf(key),
        found instanceof Duration time ? SettingsReference.text(time) : String.valueOf(found));
    return found;
  }

  private <T> T found(String key, T fallback, Supplier<T> read) {
    if (value(key) == null) {
      return fallback;
    }
    try {
      return read.get();
    } catch (ConfigException e) {
      // The exception message has the form "FILE: LINE: v ...". Strip that prefix, because this
      // class adds its own location.
      String message = String.valueOf(e.getMessage());
      int at = message.indexOf(": v ");
      String what = at >= 0 ? message.substring(at + 4) : message.replaceFirst("^.*?: \\d+: ", "");
      problem(originOf(key), key, what.replace(" at 'v'", ""));
      return fallback;
    }
  }

  private <T> T within(String key, T value, T fallback, boolean fits, String range) {
    if (fits) {
      return value;
    }
    problem(originOf(key), key, "must be between " + range + ", not " + string(key, ""));
    return fallback;
  }

  private ConfigOrigin originOf(String key) {
    ConfigValue value = asWritten(key);
    if (value == null) {
      value = object == null ? null : object.get(key);
    }
    return value == null ? origin : value.origin();
  }

  private @Nullable ConfigValue asWritten(String key) {
    try {
      return written == null ? null : written.get(key);
    } catch (ConfigException.NotResolved e) {
      // The section is itself a substitution, so use the line numbers of the section that it refers
      // to.
      return null;
    }
  }

  private String pathOf(String key) {
    String quoted = ConfigUtil.joinPath(key);
    return path.isEmpty() ? quoted : path + "." + quoted;
  }

  private void problem(ConfigOrigin where, String key, String what) {
    String problem = place(where) + ": " + pathOf(key) + " " + what;
    // Avoid duplicate errors, because a key may be read twice.
    if (!problems.contains(problem)) {
      problems.add(problem);
    }
  }

  static String place(ConfigOrigin where) {
    String file =
        where.filename() == null
            ? where.description().replaceFirst(": \\d+(-\\d+)?$", "")
            : where.filename();
    return where.lineNumber() > 0 ? file + ":" + where.lineNumber() : file;
  }
}
