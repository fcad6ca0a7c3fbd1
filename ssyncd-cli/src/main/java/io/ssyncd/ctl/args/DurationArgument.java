package io.ssyncd.ctl.args;

import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Parses a command-line duration such as {@code 90s}, {@code 10m}, {@code 2h} or {@code 3d}. A
 * number without a unit means seconds.
 */
public final class DurationArgument implements ITypeConverter<Duration> {
  private static final Pattern FORM = Pattern.compile("([0-9]{1,6})(ms|s|m|h|d)?");

  @Override
  public Duration convert(String text) {
    Matcher form = FORM.matcher(text);
    if (!form.matches()) {
      throw new TypeConversionException("expected a duration such as 90s, 10m or 2h, not " + text);
    }
    long number = Long.parseLong(form.group(1));
    String unit = form.group(2) == null ? "s" : form.group(2);
    return switch (unit) {
      case "ms" -> Duration.ofMillis(number);
      case "m" -> Duration.ofMinutes(number);
      case "h" -> Duration.ofHours(number);
      case "d" -> Duration.ofDays(number);
      default -> Duration.ofSeconds(number);
    };
  }

  /**
   * Parses a record age. The unit (s, m, h or d) is mandatory, because a forgotten unit would purge
   * more records than intended.
   */
  public static final class RecordAgeConverter implements ITypeConverter<Duration> {
    private static final Pattern WITH_UNIT = Pattern.compile("[0-9]+[smhd]");

    @Override
    public Duration convert(String text) {
      if (!WITH_UNIT.matcher(text).matches()) {
        throw new TypeConversionException(
            "expected an age such as 90s, 15m, 12h or 30d, not " + text);
      }
      return new DurationArgument().convert(text);
    }
  }
}
