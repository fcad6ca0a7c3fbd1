package io.ssyncd.log.tls;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Issues test certificates with the production certificate authority code, and caches them per JVM.
 * Thread-safe.
 */
public final class TestCertificates {
  private static final Path ROOT = directory();
  private static final Map<String, Authority> AUTHORITIES = new ConcurrentHashMap<>();
  private static final Map<String, TlsFiles> ISSUED = new ConcurrentHashMap<>();

  private TestCertificates() {}

  /**
   * Returns a member's TLS files, issued by the cluster's default CA. The files are shared between
   * tests and must not be modified.
   */
  public static TlsFiles forMember(String cluster, String member) {
    return forMember(cluster, cluster, member);
  }

  /**
   * Returns a member's TLS files, issued by the named CA. Different CAs can issue certificates for
   * the same cluster name.
   */
  public static TlsFiles forMember(String authority, String cluster, String member) {
    return ISSUED.computeIfAbsent(
        authority + " " + cluster + " " + member,
        unused -> issue(authority, cluster, member, 30, "-1H", authority + "-" + member));
  }

  /**
   * Issues a new, uncached certificate. {@code start} is the beginning of its validity in keytool
   * syntax, such as "-10d".
   */
  public static TlsFiles withValidity(String cluster, String member, String start, int days) {
    return issue(cluster, cluster, member, days, start, "special-" + System.nanoTime());
  }

  private static TlsFiles issue(
      String authority, String cluster, String member, int days, String start, String where) {
    Path home = ROOT.resolve("ca-" + authority);
    Path out = ROOT.resolve(where);
    try {
      authority(home, cluster).issue(member, days, start, out);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return new TlsFiles(
        out.resolve(member + ".crt"),
        out.resolve(member + ".key"),
        home.resolve(Authority.CERTIFICATE));
  }

  private static Authority authority(Path home, String cluster) {
    return AUTHORITIES.computeIfAbsent(
        home.toString(),
        unused -> {
          try {
            return Authority.create(home, cluster);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        });
  }

  /**
   * Copies TLS files to {@code member.crt}, {@code member.key} and {@code ca.crt} in the given
   * directory, for tests that modify them.
   */
  public static TlsFiles copy(TlsFiles files, Path to) {
    TlsFiles copies =
        new TlsFiles(to.resolve("member.crt"), to.resolve("member.key"), to.resolve("ca.crt"));
    replace(copies, files);
    return copies;
  }

  /**
   * Overwrites the certificate, key and CA files in place, as an operator does when renewing a
   * certificate.
   */
  public static void replace(TlsFiles old, TlsFiles replacement) {
    try {
      Files.copy(replacement.certificate(), old.certificate(), StandardCopyOption.REPLACE_EXISTING);
      Files.copy(replacement.key(), old.key(), StandardCopyOption.REPLACE_EXISTING);
      Files.copy(replacement.ca(), old.ca(), StandardCopyOption.REPLACE_EXISTING);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Path directory() {
    try {
      Path made = Files.createTempDirectory("ssyncd-test-certificates");
      Runtime.getRuntime().addShutdownHook(new Thread(() -> delete(made), "delete-certificates"));
      return made;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void delete(Path directory) {
    try (var files = Files.walk(directory)) {
      for (Path each : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(each);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
