package io.ssyncd.daemon.page;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;

/**
 * The page, one document with its style and script in it, and the policy under which a browser runs
 * these two and nothing else, asks this host and no other, and makes no text into markup.
 *
 * @param edition what the page calls itself: an open one that is told another loads itself anew
 */
record PageText(Body body, String policy, String edition) {
  static PageText load() {
    String style = resource("page.css");
    String script = resource("draw.js") + resource("parts.js") + resource("page.js");
    String page =
        resource("page.html")
            .replace("<style></style>", "<style>" + style + "</style>")
            .replace("<script></script>", "<script>" + script + "</script>");
    String edition = hash(page);
    String policy =
        "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none';"
            + " form-action 'none'; frame-ancestors 'none'; trusted-types 'none';"
            + " require-trusted-types-for 'script'; style-src "
            + "'"
            + hash(style)
            + "'"
            + "; script-src '"
            + hash(script)
            + "'";
    String named = page.replace("data-page=\"\"", "data-page=\"" + edition + "\"");
    return new PageText(Body.of("text/html", named), policy, edition);
  }

  private static String resource(String name) {
    try (InputStream in = PageText.class.getResourceAsStream(name)) {
      if (in == null) {
        throw new IllegalStateException(
            "The status page resource " + name + " is missing from the jar. Reinstall ssyncd.");
      }
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String hash(String text) {
    try {
      byte[] digest =
          MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
      return "sha256-" + Base64.getEncoder().encodeToString(digest);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e); // every JDK has it
    }
  }
}
