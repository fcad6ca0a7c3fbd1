package io.ssyncd.daemon.settings;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigIncludeContext;
import com.typesafe.config.ConfigIncluder;
import com.typesafe.config.ConfigObject;
import io.ssyncd.log.io.DiskErrors;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reports a disk error in an included configuration file. Typesafe Config would treat the file as
 * missing, and so load an incomplete configuration.
 *
 * @param delegate the default includer, which Typesafe Config supplies through {@link
 *     #withFallback}
 */
record StrictConfigIncluder(@Nullable ConfigIncluder delegate) implements ConfigIncluder {
  @Override
  public ConfigIncluder withFallback(ConfigIncluder fallback) {
    return delegate == null ? new StrictConfigIncluder(fallback) : this;
  }

  @Override
  public ConfigObject include(ConfigIncludeContext context, String what) {
    ConfigIncluder includer = Objects.requireNonNull(delegate);
    try {
      return includer.include(
          context.setParseOptions(context.parseOptions().setAllowMissing(false)), what);
    } catch (ConfigException.IO e) {
      if (DiskErrors.isCausedByDiskError(e)) {
        throw e;
      }
      return includer.include(context, what);
    }
  }
}
