package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.LoadedFile;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The certificate that HAProxy has loaded from a file.
 *
 * @param fingerprint that of the first certificate, as HAProxy shows it
 * @param body its Base64 text, by which the start script knows the file
 * @param parts the payloads that restore it, by extension
 * @param changed whether the file has changed since the start of the process
 */
record CertificateFile(
    String fingerprint, String body, SortedMap<String, String> parts, boolean changed) {
  private static final Pattern CERTIFICATE =
      Pattern.compile("-----BEGIN CERTIFICATE-----([^-]*)-----END CERTIFICATE-----");
  private static final Logger log = LoggerFactory.getLogger(CertificateFile.class);

  /** Returns null if the file is unreadable, or has no certificate. */
  static @Nullable CertificateFile read(Scope scope, Instant started) {
    try {
      LoadedFile file = LoadedFile.read(scope.name(), started, CertificateStore.MAX_BYTES);
      String text = file.contents();
      Matcher first = CERTIFICATE.matcher(text);
      String body = first.find() ? first.group(1).replaceAll("\\s", "") : "";
      byte[] hash = MessageDigest.getInstance("SHA-1").digest(Base64.getDecoder().decode(body));
      if (body.isEmpty()) {
        return null;
      }
      SortedMap<String, String> parts = new TreeMap<>(Map.of("", text));
      for (String key : List.of(scope.name(), scope.name().replaceFirst("\\.crt$", ""))) {
        if (!text.contains("PRIVATE KEY") && Files.isReadable(Path.of(key + ".key"))) {
          parts.putIfAbsent("key", readText(key + ".key"));
        }
      }
      return new CertificateFile(
          HexFormat.of().withUpperCase().formatHex(hash), body, parts, file.changed());
    } catch (IOException | IllegalArgumentException | NoSuchAlgorithmException e) {
      log.debug("The file of a certificate is not usable: {}", e.toString());
      return null;
    }
  }

  /** Returns whether payloads have the same lines as the file. */
  boolean equalsPayloads(SortedMap<String, String> payloads) {
    return textOf(payloads).equals(textOf(parts));
  }

  private static String textOf(SortedMap<String, String> parts) {
    return String.join("", parts.values()).replaceAll("\\s", "");
  }

  private static String readText(String name) throws IOException {
    return LoadedFile.read(name, Instant.MAX, CertificateStore.MAX_BYTES).contents();
  }

  /** Omits the private key. */
  @Override
  public String toString() {
    return "a certificate's file";
  }
}
