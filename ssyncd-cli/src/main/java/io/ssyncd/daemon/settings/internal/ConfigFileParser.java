package io.ssyncd.daemon.settings.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigUtil;
import io.ssyncd.log.io.ErrorText;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Consumer;

/** Parses a configuration file as HOCON, and reports I/O, encoding and syntax errors. */
public final class ConfigFileParser {
  private ConfigFileParser() {}

  /**
   * Parses a file and its includes, within the limits of {@link ConfigLoader}.
   *
   * @throws SettingsException if the file cannot be read or parsed
   */
  public static Config parse(Path file) throws SettingsException {
    return parse(file, warning -> {});
  }

  static Config parse(Path file, Consumer<String> warnings) throws SettingsException {
    try {
      if (Files.isDirectory(file)) {
        throw new SettingsException(List.of(file + ": is a directory, not a configuration file"));
      }
      return ConfigLoader.load(file, warnings);
    } catch (InvalidPathException e) {
      throw invalidPath(file, e);
    } catch (NoSuchFileException e) {
      throw new SettingsException(
          List.of(
              file + ": the file does not exist; use --config to specify the configuration file"));
    } catch (AccessDeniedException e) {
      throw new SettingsException(List.of(file + ": permission to read the file was denied"));
    } catch (IOException e) {
      throw new SettingsException(file + ": the file cannot be read: " + ErrorText.describe(e), e);
    } catch (ConfigException e) {
      throw toSettingsException(file, e);
    }
  }

  static Config parse(String text, String origin) throws SettingsException {
    try {
      return ConfigLoader.load(text, Path.of(origin));
    } catch (ConfigException e) {
      throw toSettingsException(Path.of(origin), e);
    }
  }

  /** Resolves HOCON substitutions, and rejects keys and values with an escaped NUL. */
  public static Config resolveSubstitutions(Config unresolvedConfig, Path file)
      throws SettingsException {
    Config config;
    SortedSet<String> errors = new TreeSet<>();
    try {
      config = unresolvedConfig.resolve();
      findNulCharacters(config.root(), "", errors);
    } catch (ConfigException e) {
      throw toSettingsException(file, e);
    } catch (StackOverflowError e) {
      throw new SettingsException(
          List.of(file + ": a chain of substitutions is too long; use the first value directly"));
    }
    if (!errors.isEmpty()) {
      throw new SettingsException(List.copyOf(errors));
    }
    return config;
  }

  private static void findNulCharacters(ConfigObject section, String prefix, Set<String> errors) {
    section.forEach(
        (name, value) -> {
          String key = prefix + ConfigUtil.joinPath(name);
          String text = value instanceof ConfigObject ? name : name + value.unwrapped();
          String where = ConfigSection.formatOrigin(value.origin()) + ": " + key;
          if (text.indexOf('\0') >= 0) {
            // The kernel accepts no NUL in a path, a name or a program's argument.
            errors.add(where + " contains a NUL character; remove it");
          } else if (value instanceof ConfigObject subsection) {
            findNulCharacters(subsection, key + ".", errors);
          }
        });
  }

  /** Reports a path that the system's locale cannot encode, or an unusable name of an include. */
  static SettingsException invalidPath(Path file, InvalidPathException e) {
    String path = ConfigUtil.quoteString(e.getInput());
    return new SettingsException(file + ": " + path + " is not a valid path: " + e.getReason(), e);
  }

  private static SettingsException toSettingsException(Path file, ConfigException e) {
    String where = e.origin() == null ? file.toString() : ConfigSection.formatOrigin(e.origin());
    String what = String.valueOf(e.getMessage()).replaceFirst("^.*?: \\d+: ", "");
    return new SettingsException(where + ": " + simplifyParserMessage(what), e);
  }

  /**
   * Rewords the HOCON parser's misleading messages about punctuation, and removes Java exception
   * names from the message.
   */
  private static String simplifyParserMessage(String message) {
    if (message.contains("got ':'") || message.contains("token: ':'")) {
      return "unexpected colon; put an address or any other value with a colon in straight double"
          + " quotes (\"), not curly or single quotes";
    }
    if (message.contains("';'")) {
      return "unexpected semicolon; separate settings with line breaks or commas, and start"
          + " comments with #";
    }
    return message
        .replace(
            "expecting a close parentheses ')' here, not: end of file",
            "the file ends before a closing } or )")
        .replaceAll("java\\.[a-z.]+\\.\\w+Exception: ", "");
  }
}
