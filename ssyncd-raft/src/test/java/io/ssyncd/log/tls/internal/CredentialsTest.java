package io.ssyncd.log.tls.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.tls.Authority;
import io.ssyncd.log.tls.TestCertificates;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.log.tls.internal.CredentialsException.Part;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("security")
class CredentialsTest {
  private static final MemberName LB1 = new MemberName("test", "lb1");

  @TempDir Path dir;

  private TlsFiles files() {
    return TestCertificates.copy(TestCertificates.forMember("test", "lb1"), dir);
  }

  private static void assertLoadFails(TlsFiles files, MemberName name, Part part, String... texts) {
    assertThatThrownBy(() -> Credentials.load(files, name))
        .isInstanceOfSatisfying(
            CredentialsException.class, e -> assertThat(e.part()).isEqualTo(part))
        .message()
        .contains(texts);
  }

  @Test
  void loadsCredentialsIssuedByClusterCa() throws Exception {
    Credentials credentials = Credentials.load(files(), LB1);

    assertThat(files().exposure()).isEmpty();
    assertThat(MemberName.of(credentials.chain().get(0))).isEqualTo(LB1);
    assertThat(credentials.validUntil())
        .isBetween(
            Instant.now().plus(Duration.ofDays(29)), Instant.now().plus(Duration.ofDays(30)));
    assertThat(credentials.endsSoon(Instant.now())).isEmpty();
    assertThat(credentials.endsSoon(Instant.now().plus(Duration.ofDays(17))).orElseThrow())
        .contains("ssyncd://test/lb1 expires at");
  }

  @Test
  void loadErrorIncludesPathOfMissingFile() throws IOException {
    TlsFiles files = files();
    Files.delete(files.key());
    assertLoadFails(files, LB1, Part.KEY, files.key() + ": the file does not exist");
    Files.delete(files.ca());
    assertLoadFails(files, LB1, Part.CA, files.ca() + ": the file does not exist");
    Files.delete(files.certificate());
    Files.createDirectory(files.certificate());
    assertLoadFails(
        files, LB1, Part.CERTIFICATE, files.certificate() + ": the path is a directory");
  }

  @Test
  void errorNamesFileWithInvalidContent() throws IOException {
    TlsFiles files = files();
    Files.writeString(
        files.key(), "-----BEGIN PRIVATE KEY-----\nsecret!\n-----END PRIVATE KEY-----");
    assertThatThrownBy(() -> Credentials.load(files, LB1)).message().doesNotContain("secret");
    assertLoadFails(files, LB1, Part.KEY, files.key() + ": ");
    Files.writeString(files.key(), "nothing");
    assertLoadFails(files, LB1, Part.KEY, "no PEM private key");
    Files.writeString(files.ca(), "nothing");
    assertLoadFails(files, LB1, Part.CA, files.ca() + ": the file contains no PEM certificate");
    Files.write(files.certificate(), new byte[TlsFiles.MAX_BYTES + 1]);
    assertLoadFails(files, LB1, Part.CERTIFICATE, TlsFiles.MAX_BYTES + " bytes");
  }

  @Test
  void readsFilesWithByteOrderMarkAndCrlf() throws Exception {
    TlsFiles files = files();
    for (Path file : List.of(files.certificate(), files.key(), files.ca())) {
      String text = "\ufeff" + Files.readString(file).replace("\n", "\r\n");
      Files.writeString(file, text);
    }
    assertThat(MemberName.of(Credentials.load(files, LB1).chain().get(0))).isEqualTo(LB1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-16", "UTF-16LE"})
  void saysThatAFileIsNotUtf8(String charset) throws Exception {
    TlsFiles files = files();
    Files.writeString(files.key(), Files.readString(files.key()), Charset.forName(charset));
    assertLoadFails(files, LB1, Part.KEY, "is not UTF-8 text");
    Path certificate = files.certificate();
    Files.writeString(certificate, Files.readString(certificate), Charset.forName(charset));
    assertLoadFails(files, LB1, Part.CERTIFICATE, "is not UTF-8 text");
  }

  @Test
  void rejectsEncryptedKeyWithConversionHint() throws IOException {
    TlsFiles files = files();
    Files.writeString(
        files.key(), Files.readString(files.key()).replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY"));
    assertLoadFails(files, LB1, Part.KEY, "openssl pkcs8 -topk8 -nocrypt");
  }

  @Test
  void theKeyOfAnotherCertificateIsRefused() throws IOException {
    TlsFiles files = files();
    Files.writeString(
        files.key(), Files.readString(TestCertificates.forMember("test", "lb2").key()));
    assertLoadFails(
        files, LB1, Part.KEY, "does not match the certificate in " + files.certificate());
  }

  @Test
  void loadRejectsCertificateOfAnotherMemberOrCluster() {
    TlsFiles files = files();
    assertLoadFails(
        files,
        new MemberName("test", "lb2"),
        Part.CERTIFICATE,
        "ssyncd://test/lb1, but this member is ssyncd://test/lb2");
    assertLoadFails(
        files,
        new MemberName("prod", "lb1"),
        Part.CERTIFICATE,
        "for cluster test, but cluster.name is prod");
  }

  @Test
  void theCertificateOfAnotherAuthorityIsRefused() {
    TlsFiles own = files();
    TlsFiles mixed =
        new TlsFiles(
            own.certificate(),
            own.key(),
            TestCertificates.forMember("stranger", "test", "lb1").ca());
    assertLoadFails(mixed, LB1, Part.CERTIFICATE, "another CA than the one in " + mixed.ca());
  }

  @Test
  void rejectsMemberCertificateUsedAsCa() {
    TlsFiles own = files();
    assertLoadFails(
        new TlsFiles(own.certificate(), own.key(), own.certificate()),
        LB1,
        Part.CA,
        "ssyncd://test/lb1 is not a CA");
  }

  @Test
  void rejectsCaCertificateUsedAsMemberCertificate() throws IOException {
    TlsFiles own = files();
    TlsFiles wrong = new TlsFiles(own.ca(), own.ca().resolveSibling("other.key"), own.ca());
    Files.copy(
        TestCertificates.forMember("test", "lb1").ca().resolveSibling(Authority.KEY), wrong.key());
    assertLoadFails(wrong, LB1, Part.CERTIFICATE, "names no member", "URI:ssyncd://CLUSTER/MEMBER");
  }

  @Test
  void rejectsExpiredAndNotYetValidCertificates() {
    assertLoadFails(
        TestCertificates.withValidity("test", "lb1", "-10d", 5),
        LB1,
        Part.CERTIFICATE,
        "the certificate of ssyncd://test/lb1 has expired");
    assertLoadFails(
        TestCertificates.withValidity("test", "lb1", "+5d", 5),
        LB1,
        Part.CERTIFICATE,
        "is not valid yet");
  }

  @Test
  void warnsAboutWorldReadableKey() throws Exception {
    TlsFiles files = files();
    Files.setPosixFilePermissions(files.key(), PosixFilePermissions.fromString("rw-r--r--"));
    assertThat(files.exposure().orElseThrow()).contains("chmod 600 " + files.key());
  }

  @Test
  void readsEcKeyInSec1Format() throws Exception {
    TlsFiles files = files();
    var publicKey = Credentials.load(files, LB1).chain().get(0).getPublicKey();
    PrivateKey key = Pem.parsePrivateKey(Files.readAllBytes(files.key()), publicKey);
    // In the PKCS#8 encoding of a P-256 key, the last field is an octet string that contains the
    // SEC 1 encoding.
    byte[] pkcs8 = key.getEncoded();
    int begin = 2 + 3 + 2 + pkcs8[6] + 2;
    assertThat(pkcs8[begin]).as("a sequence").isEqualTo((byte) 0x30);
    Files.writeString(
        files.key(),
        "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n"
            + Pem.encode("EC PRIVATE KEY", Arrays.copyOfRange(pkcs8, begin, pkcs8.length)));

    assertThat(Credentials.load(files, LB1).key()).isEqualTo(key);
  }

  @Test
  void readsRsaKeyInPkcs1Format() throws Exception {
    KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
    generator.initialize(2048);
    var pair = generator.generateKeyPair();
    byte[] pkcs8 = pair.getPrivate().getEncoded();
    // Skip the PKCS#8 wrapper: sequence header (4 bytes), version (3), algorithm (15) and octet
    // string header (4).
    int begin = 4 + 3 + 15 + 4;
    byte[] pem =
        Pem.encode("RSA PRIVATE KEY", Arrays.copyOfRange(pkcs8, begin, pkcs8.length))
            .getBytes(java.nio.charset.StandardCharsets.US_ASCII);

    assertThat(Pem.parsePrivateKey(pem, pair.getPublic())).isEqualTo(pair.getPrivate());
  }

  @Test
  void tlsFilesFingerprintChangesWhenFileIsEditedOrDeleted() throws IOException {
    TlsFiles files = files();
    String before = files.fingerprint();
    assertThat(files.fingerprint()).isEqualTo(before);
    Files.writeString(files.ca(), Files.readString(files.ca()) + "\n");
    String after = files.fingerprint();
    assertThat(after).isNotEqualTo(before);
    Files.delete(files.key());
    assertThat(files.fingerprint()).isNotIn(before, after);
  }
}
