package io.ssyncd.daemon;

import io.ssyncd.log.tls.Authority;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;

/** Issues each certificate once per JVM, because keytool takes a second of CPU time for each. */
public final class SharedCertificates {
  private static Path home;
  private static Authority authority;

  private SharedCertificates() {}

  /** Copies the CA's certificate, and a member's certificate and key, for the cluster "ssyncd". */
  public static synchronized void copy(String member, Path directory) throws IOException {
    if (authority == null) {
      home = Files.createTempDirectory("certificates");
      home.toFile().deleteOnExit();
      home.resolve(Authority.KEY).toFile().deleteOnExit();
      authority = Authority.create(home, "ssyncd");
    }
    if (Files.notExists(home.resolve(member + ".crt"))) {
      authority.issue(member, 825, home);
    }
    for (String name : List.of(Authority.CERTIFICATE, member + ".crt", member + ".key")) {
      home.resolve(name).toFile().deleteOnExit();
      Files.copy(home.resolve(name), directory.resolve(name), StandardCopyOption.REPLACE_EXISTING);
    }
  }
}
