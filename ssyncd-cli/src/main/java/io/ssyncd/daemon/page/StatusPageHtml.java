package io.ssyncd.daemon.page;

import com.google.common.hash.Hashing;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;

/**
 * The status page as one HTML document with inline style and script. Its Content-Security-Policy
 * allows only that style and script, allows requests only to this host, and forbids scripts to
 * insert strings as HTML (as with {@code innerHTML}).
 *
 * @param contentHash identifies this version of the page; a page that is open in a browser reloads
 *     itself when the server reports a different hash
 */
record StatusPageHtml(HttpResponseBody body, String contentSecurityPolicy, String contentHash) {
  static StatusPageHtml load() {
    String style = readResource("page.css");
    String script = readResource("draw.js") + readResource("parts.js") + readResource("page.js");
    String page =
        readResource("page.html")
            .replace("<style></style>", "<style>" + style + "</style>")
            .replace("<script></script>", "<script>" + script + "</script>");
    String contentHash = contentSecurityPolicyHash(page);
    String contentSecurityPolicy =
        "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none';"
            + " form-action 'none'; frame-ancestors 'none'; trusted-types 'none';"
            + " require-trusted-types-for 'script'; style-src "
            + "'"
            + contentSecurityPolicyHash(style)
            + "'"
            + "; script-src '"
            + contentSecurityPolicyHash(script)
            + "'";
    String named = page.replace("data-page=\"\"", "data-page=\"" + contentHash + "\"");
    return new StatusPageHtml(
        HttpResponseBody.of("text/html", named), contentSecurityPolicy, contentHash);
  }

  private static String readResource(String name) {
    try (InputStream in = StatusPageHtml.class.getResourceAsStream(name)) {
      if (in == null) {
        throw new IllegalStateException(
            "The status page resource " + name + " is missing from the jar. Reinstall ssyncd.");
      }
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String contentSecurityPolicyHash(String text) {
    byte[] digest = Hashing.sha256().hashString(text, StandardCharsets.UTF_8).asBytes();
    return "sha256-" + Base64.getEncoder().encodeToString(digest);
  }
}
