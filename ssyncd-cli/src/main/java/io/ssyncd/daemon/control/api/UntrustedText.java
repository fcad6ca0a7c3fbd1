package io.ssyncd.daemon.control.api;

/** Quotes, escapes and truncates untrusted text so that it is safe in a log or on a terminal. */
public final class UntrustedText {
  /** The maximum number of characters of untrusted text to show. Longer text is truncated. */
  private static final int MAX_CHARS = 80;

  private UntrustedText() {}

  public static String quote(String untrusted) {
    StringBuilder out = new StringBuilder("\"");
    for (int i = 0; i < Math.min(untrusted.length(), MAX_CHARS); i++) {
      char c = untrusted.charAt(i);
      out.append(Character.isISOControl(c) ? String.format("\\u%04x", (int) c) : String.valueOf(c));
    }
    return out.append(untrusted.length() > MAX_CHARS ? "...\"" : "\"").toString();
  }
}
