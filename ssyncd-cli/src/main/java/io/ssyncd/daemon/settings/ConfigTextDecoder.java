package io.ssyncd.daemon.settings;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigIncludeContext;
import com.typesafe.config.ConfigIncluder;
import com.typesafe.config.ConfigObject;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Decodes configuration files that Typesafe Config cannot read directly: UTF-16 files and files
 * with CR line endings.
 */
final class ConfigTextDecoder {
  private ConfigTextDecoder() {}

  /**
   * Returns the text with LF line endings if the file uses UTF-16 or CR line endings. Returns null
   * for any other file.
   */
  static @Nullable String decodeIfUtf16OrCrDelimited(byte[] file) {
    Charset utf16 = detectUtf16(file);
    String text = new String(file, utf16 == null ? StandardCharsets.UTF_8 : utf16);
    boolean crLineEndings = text.indexOf('\n') < 0 && text.indexOf('\r') >= 0;
    return utf16 == null && !crLineEndings ? null : text.replace("\r\n", "\n").replace('\r', '\n');
  }

  /**
   * Detects UTF-16 from the byte-order mark, or else from a leading ASCII character. Returns null
   * if the file is not UTF-16.
   */
  private static @Nullable Charset detectUtf16(byte[] file) {
    if (file.length < 2) {
      return null;
    }
    int first = (file[0] & 0xff) << 8 | file[1] & 0xff;
    if (first == 0xfffe || first != 0 && (first & 0xff) == 0) {
      return StandardCharsets.UTF_16LE;
    }
    return first == 0xfeff || first != 0 && first < 0x80 ? StandardCharsets.UTF_16BE : null;
  }

  /**
   * Resolves includes relative to the configuration file. Typesafe Config cannot do so when it
   * parses a decoded string.
   */
  record RelativeIncludeResolver(Path file) implements ConfigIncluder {
    @Override
    public ConfigIncluder withFallback(ConfigIncluder fallback) {
      return this;
    }

    @Override
    public ConfigObject include(ConfigIncludeContext context, String what) {
      return ConfigFactory.parseFileAnySyntax(file.resolveSibling(what).toFile()).root();
    }
  }
}
