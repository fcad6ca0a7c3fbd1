package io.ssyncd.node;

import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A problem that needs an operator's attention. Two warnings are equal if their codes and texts are
 * equal. Equality ignores {@code fields}, which only repeats facts from the text in
 * machine-readable form.
 *
 * @param code a stable identifier for scripts, such as {@code two-nodes}
 * @param text the problem and its remedy; the wording may change in any release
 * @param fields machine-readable facts, sorted by name and listed in docs/reference/warnings.md.
 *     The values under the names "member" and "subject" must not identify a client, because the
 *     status page and the metrics show them.
 */
public record Warning(String code, String text, Map<String, String> fields) {
  /** Creates a warning with an immutable, sorted copy of the fields. */
  public Warning {
    fields = fields.isEmpty() ? Map.of() : Collections.unmodifiableMap(new TreeMap<>(fields));
  }

  /** Creates a warning without fields. */
  public Warning(String code, String text) {
    this(code, text, Map.of());
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Warning that
        && Objects.equals(code, that.code)
        && Objects.equals(text, that.text);
  }

  @Override
  public int hashCode() {
    return 31 * Objects.hashCode(code) + Objects.hashCode(text);
  }

  @Override
  public String toString() {
    return "Warning[code=" + code + ", text=" + text + "]";
  }
}
