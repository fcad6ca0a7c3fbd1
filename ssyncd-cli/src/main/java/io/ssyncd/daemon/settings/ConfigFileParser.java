package io.ssyncd.daemon.settings;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigSyntax;
import io.ssyncd.log.io.ErrorText;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;

/** Parses a configuration file as HOCON, and reports I/O, encoding and syntax errors. */
public final class ConfigFileParser {
  /** The character that the decoder substitutes for bytes that are not valid UTF-8. */
  private static final char REPLACEMENT_CHARACTER = '\ufffd';

  private static final String NOT_UTF_8 =
      " contains a character that is not valid UTF-8 (the file may be in Latin-1 or Windows-1252);"
          + " save the file as UTF-8";

  private ConfigFileParser() {}

  /**
   * Parses a file in UTF-8 or UTF-16, with LF, CRLF or CR line endings.
   *
   * @throws SettingsException if the file cannot be read or parsed
   */
  public static Config parse(Path file) throws SettingsException {
    try {
      if (Files.isDirectory(file)) {
        throw new SettingsException(List.of(file + ": is a directory, not a configuration file"));
      }
      if (Files.size(file) > SettingsFile.MAX_BYTES) {
        throw new SettingsException(
            List.of(file + ": the file exceeds the limit of " + SettingsFile.MAX_BYTES + " bytes"));
      }
      String text = ConfigTextDecoder.decodeIfUtf16OrCrDelimited(Files.readAllBytes(file));
      ConfigParseOptions options = ConfigParseOptions.defaults().setSyntax(ConfigSyntax.CONF);
      return text == null
          ? ConfigFactory.parseFile(
              file.toFile(),
              options.setAllowMissing(false).setIncluder(new StrictConfigIncluder(null)))
          : ConfigFactory.parseString(
              text,
              options
                  .setOriginDescription(file.toString())
                  .setIncluder(new ConfigTextDecoder.RelativeIncludeResolver(file)));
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
      return ConfigFactory.parseString(
          text,
          ConfigParseOptions.defaults().setSyntax(ConfigSyntax.CONF).setOriginDescription(origin));
    } catch (ConfigException e) {
      throw toSettingsException(Path.of(origin), e);
    }
  }

  /** Resolves HOCON substitutions, and rejects keys and values that were not valid UTF-8. */
  public static Config resolveSubstitutions(Config unresolvedConfig, Path file)
      throws SettingsException {
    Config config;
    try {
      config = unresolvedConfig.resolve();
    } catch (ConfigException e) {
      throw toSettingsException(file, e);
    }
    List<String> encodingErrors =
        config.entrySet().stream()
            .filter(
                each ->
                    (each.getKey() + each.getValue().unwrapped()).indexOf(REPLACEMENT_CHARACTER)
                        >= 0)
            .map(
                each ->
                    ConfigSection.formatOrigin(each.getValue().origin())
                        + ": "
                        + each.getKey()
                        + NOT_UTF_8)
            .sorted()
            .toList();
    if (!encodingErrors.isEmpty()) {
      throw new SettingsException(encodingErrors);
    }
    return config;
  }

  private static SettingsException toSettingsException(Path file, ConfigException e) {
    String where = e.origin() == null ? file.toString() : ConfigSection.formatOrigin(e.origin());
    String what = String.valueOf(e.getMessage()).replaceFirst("^.*?: \\d+: ", "");
    return new SettingsException(where + ": " + simplifyParserMessage(what), e);
  }

  /**
   * Rewords the HOCON parser's misleading message about a missing brace, and removes Java exception
   * names from the message.
   */
  private static String simplifyParserMessage(String message) {
    return message
        .replace(
            "expecting a close parentheses ')' here, not: end of file",
            "the file ends before a closing } or )")
        .replaceAll("java\\.[a-z.]+\\.\\w+Exception: ", "");
  }
}
