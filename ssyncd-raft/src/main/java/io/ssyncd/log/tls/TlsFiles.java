package io.ssyncd.log.tls;

import io.ssyncd.log.io.Checksums;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * The paths of a member's TLS files, all in PEM format.
 *
 * @param certificate the member's certificate, followed by any intermediate certificates
 * @param key the unencrypted private key in PKCS#8, PKCS#1 or SEC 1 format
 * @param ca the trusted CA certificates; there can be several during a CA rotation
 */
public record TlsFiles(Path certificate, Path key, Path ca) {
  /**
   * The maximum size of a certificate, key or CA file.
   *
   * @hidden
   */
  public static final int MAX_BYTES = 256 * 1024;

  /**
   * Returns the paths that {@link Authority} uses for a member in one directory: {@code ca.crt},
   * {@code MEMBER.crt} and {@code MEMBER.key}.
   */
  public static TlsFiles in(Path directory, String member) {
    return new TlsFiles(
        directory.resolve(member + ".crt"),
        directory.resolve(member + ".key"),
        directory.resolve(Authority.CERTIFICATE));
  }

  /**
   * Returns a hash that changes whenever one of the files changes. For an unreadable file, the
   * error message is hashed instead.
   *
   * @hidden
   */
  public String fingerprint() {
    MessageDigest digest = Checksums.sha256();
    for (Path file : List.of(certificate, key, ca)) {
      try {
        digest.update(read(file));
      } catch (IOException e) {
        digest.update(e.toString().getBytes(StandardCharsets.UTF_8));
      }
      digest.update((byte) 0);
    }
    return HexFormat.of().formatHex(digest.digest());
  }

  /**
   * Returns a warning if the private key is world-readable or its permissions cannot be checked, or
   * otherwise empty.
   *
   * @hidden
   */
  public Optional<String> exposure() {
    try {
      return Files.getPosixFilePermissions(key).contains(PosixFilePermission.OTHERS_READ)
          ? Optional.of(
              "Every user on this host can read the private key "
                  + key
                  + ". Run `chmod 600 "
                  + key
                  + "`.")
          : Optional.empty();
    } catch (IOException | UnsupportedOperationException e) {
      return Optional.of("Cannot check the permissions of the private key " + key + ": " + e);
    }
  }

  /**
   * Reads a file of at most {@link #MAX_BYTES}.
   *
   * @hidden
   */
  public static byte[] read(Path file) throws IOException {
    if (Files.isDirectory(file)) {
      throw new IOException("the path is a directory, not a file");
    }
    try (var in = Files.newInputStream(file)) {
      byte[] bytes = in.readNBytes(MAX_BYTES + 1);
      if (bytes.length > MAX_BYTES) {
        throw new IOException("the file is larger than " + MAX_BYTES + " bytes");
      }
      return bytes;
    }
  }
}
