package io.ssyncd.log.tls;

import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.tls.internal.MemberName;
import io.ssyncd.log.tls.internal.Pem;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.SecureRandom;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;

/**
 * A minimal certificate authority (CA) for one cluster, stored as {@code ca.crt} and {@code ca.key}
 * in a directory. Keys use the P-256 curve. Existing files are never overwritten.
 */
public final class Authority {
  /** The validity period of the CA certificate in days. */
  public static final int DAYS = 3650;

  /** The file name of the CA certificate. */
  public static final String CERTIFICATE = "ca.crt";

  /** The file name of the CA's private key, which the members do not need. */
  public static final String KEY = "ca.key";

  /**
   * Certificates are backdated by one hour, so that members whose clocks are behind accept them.
   */
  private static final String START_ONE_HOUR_AGO = "-1H";

  private static final String ALIAS = "ca";
  private static final String MEMBER = "member";
  private static final String PRIVATE_MODE = "rw-------";
  private static final String PUBLIC_MODE = "rw-r--r--";

  private final String cluster;
  private final X509Certificate certificate;
  private final PrivateKey key;

  private Authority(String cluster, X509Certificate certificate, PrivateKey key) {
    this.cluster = cluster;
    this.certificate = certificate;
    this.key = key;
  }

  /**
   * Creates the CA of a cluster.
   *
   * @param directory the output directory, created with mode 0700 if missing
   * @throws IOException if a CA file already exists or the CA cannot be created
   */
  public static Authority create(Path directory, String cluster) throws IOException {
    requireFilesDoNotExist(directory.resolve(CERTIFICATE), directory.resolve(KEY));
    CertificateAndKey generated =
        generateCertificateAndKey(
            directory,
            ALIAS,
            null,
            "-alias",
            ALIAS,
            "-dname",
            "CN=" + escapeDistinguishedName("ssyncd CA of " + cluster),
            "-startdate",
            START_ONE_HOUR_AGO,
            "-validity",
            Integer.toString(DAYS),
            "-ext",
            "bc:critical=ca:true,pathlen:0",
            "-ext",
            "ku:critical=keyCertSign,cRLSign",
            "-ext",
            "san=uri:" + MemberName.caCertificateUri(cluster));
    writeCertificateAndKeyFiles(directory, CERTIFICATE, KEY, generated);
    return new Authority(cluster, generated.certificate, generated.key);
  }

  /**
   * Loads a CA that {@link #create} wrote.
   *
   * @throws IOException if a CA file is unreadable or invalid
   */
  public static Authority open(Path directory) throws IOException {
    Path file = directory.resolve(CERTIFICATE);
    Path keyFile = directory.resolve(KEY);
    try {
      X509Certificate certificate = Pem.parseCertificates(TlsFiles.read(file)).get(0);
      List<String> names = MemberName.ssyncdUris(certificate);
      if (names.size() != 1 || certificate.getBasicConstraints() < 0) {
        throw new CertificateException(
            "the certificate is not a CA that `ssyncd tls init` created");
      }
      String cluster = names.get(0).substring(MemberName.caCertificateUri("").length());
      return new Authority(
          cluster,
          certificate,
          Pem.parsePrivateKey(TlsFiles.read(keyFile), certificate.getPublicKey()));
    } catch (CertificateException e) {
      throw new IOException(file + ": " + e.getMessage(), e);
    } catch (GeneralSecurityException e) {
      throw new IOException(keyFile + ": " + e.getMessage(), e);
    } catch (java.nio.file.NoSuchFileException e) {
      throw new IOException(
          e.getFile()
              + " does not exist. Check that "
              + directory
              + " is the directory in which `ssyncd tls init` created the CA.",
          e);
    }
  }

  /** Returns the name of the cluster for which this CA issues certificates. */
  public String cluster() {
    return cluster;
  }

  /**
   * Creates a member's key and certificate as {@code MEMBER.key} and {@code MEMBER.crt}.
   *
   * @param directory the output directory, created with mode 0700 if missing
   * @param days the validity period in days
   * @throws IOException if a file already exists or the certificate cannot be created
   */
  public void issue(String member, int days, Path directory) throws IOException {
    issue(member, days, START_ONE_HOUR_AGO, directory);
  }

  /**
   * Issues a certificate with a custom start date, for tests of expiry.
   *
   * @param keytoolStartDate the start date in keytool's syntax, such as {@code -1d} for one day ago
   */
  void issue(String member, int validityDays, String keytoolStartDate, Path directory)
      throws IOException {
    String name = member + ".crt";
    String keyName = member + ".key";
    requireFilesDoNotExist(directory.resolve(name), directory.resolve(keyName));
    long maxDays = ChronoUnit.DAYS.between(Instant.now(), certificate.getNotAfter().toInstant());
    if (validityDays < 1 || validityDays > maxDays) {
      throw new IOException(
          "Cannot issue a certificate for "
              + validityDays
              + " days. This CA can issue certificates for 1 to "
              + maxDays
              + " days.");
    }
    CertificateAndKey generated =
        generateCertificateAndKey(
            directory,
            MEMBER,
            this,
            "-alias",
            MEMBER,
            "-signer",
            ALIAS,
            "-dname",
            "CN=" + escapeDistinguishedName(member) + ",O=" + escapeDistinguishedName(cluster),
            "-startdate",
            keytoolStartDate,
            "-validity",
            Integer.toString(validityDays),
            "-ext",
            "bc:critical=ca:false",
            "-ext",
            "ku:critical=digitalSignature",
            "-ext",
            "eku=serverAuth,clientAuth",
            "-ext",
            "san=uri:" + new MemberName(cluster, member).uri());
    writeCertificateAndKeyFiles(directory, name, keyName, generated);
  }

  private record CertificateAndKey(X509Certificate certificate, PrivateKey key) {}

  /**
   * Runs keytool to generate a key and certificate in a temporary key store, which is deleted
   * afterwards. The store is in the output directory, because that must be writable and fit for
   * private keys anyway.
   */
  private static CertificateAndKey generateCertificateAndKey(
      Path output,
      String alias,
      @org.jspecify.annotations.Nullable Authority signer,
      String... keytoolArguments)
      throws IOException {
    if (!Files.isDirectory(output)) {
      Files.createDirectories(
          output,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
    Path directory = Files.createTempDirectory(output, ".keytool");
    Path file = directory.resolve("store.p12");
    byte[] random = new byte[24];
    new SecureRandom().nextBytes(random);
    char[] password = HexFormat.of().formatHex(random).toCharArray();
    try {
      if (signer != null) {
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        store.setKeyEntry(ALIAS, signer.key, password, new Certificate[] {signer.certificate});
        try (var out = Files.newOutputStream(file, StandardOpenOption.CREATE_NEW)) {
          store.store(out, password);
        }
      }
      Keytool.generateKeyPair(file, password, keytoolArguments);
      KeyStore store = KeyStore.getInstance(file.toFile(), password);
      return new CertificateAndKey(
          (X509Certificate) store.getCertificate(alias),
          (PrivateKey) store.getKey(alias, password));
    } catch (GeneralSecurityException e) {
      throw new IOException("Cannot use Java's key store: " + e.getMessage(), e);
    } finally {
      OwnFiles.deleteRecursively(directory);
    }
  }

  private static void writeCertificateAndKeyFiles(
      Path directory, String certificateFileName, String keyFileName, CertificateAndKey generated)
      throws IOException {
    createFileWithPermissions(
        directory.resolve(keyFileName),
        PRIVATE_MODE,
        Pem.encode("PRIVATE KEY", generated.key.getEncoded()));
    try {
      createFileWithPermissions(
          directory.resolve(certificateFileName),
          PUBLIC_MODE,
          Pem.encode("CERTIFICATE", generated.certificate.getEncoded()));
    } catch (CertificateException e) {
      throw new IOException("Cannot encode the new certificate.", e);
    }
  }

  private static void createFileWithPermissions(Path file, String mode, String text)
      throws IOException {
    var permissions = PosixFilePermissions.fromString(mode);
    try (var channel =
        Files.newByteChannel(
            file,
            Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
            PosixFilePermissions.asFileAttribute(permissions))) {
      channel.write(
          java.nio.ByteBuffer.wrap(text.getBytes(java.nio.charset.StandardCharsets.US_ASCII)));
    } catch (FileAlreadyExistsException e) {
      throw alreadyExistsException(file);
    }
    // Set the mode explicitly, because the umask may have removed permissions at creation.
    Files.setPosixFilePermissions(file, permissions);
  }

  private static void requireFilesDoNotExist(Path... files) throws IOException {
    for (Path file : files) {
      if (Files.exists(file)) {
        throw alreadyExistsException(file);
      }
    }
  }

  private static IOException alreadyExistsException(Path file) {
    return new FileAlreadyExistsException(
        file + " already exists and was not overwritten. Choose another directory.");
  }

  /**
   * Escapes the characters that are special in an X.500 distinguished name, because callers may
   * pass unvalidated names.
   */
  private static String escapeDistinguishedName(String text) {
    return text.replaceAll("[,+\"\\\\<>;=]", "\\\\$0");
  }
}
