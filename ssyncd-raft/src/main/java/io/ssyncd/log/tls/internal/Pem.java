package io.ssyncd.log.tls.internal;

import io.ssyncd.log.io.Utf8Text;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.CharConversionException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads and writes certificates and keys in PEM format (RFC 7468). Error messages never quote the
 * content, which may be secret.
 */
public final class Pem {
  private static final Pattern KEY =
      Pattern.compile(
          "-----BEGIN ((?:[A-Z]+ )?)PRIVATE KEY-----([^-]*)-----END \\1PRIVATE KEY-----");
  private static final Pattern CERTIFICATE =
      Pattern.compile("-----BEGIN CERTIFICATE-----([^-]*)-----END CERTIFICATE-----");

  private Pem() {}

  /** Parses all certificates in a PEM file, in file order. */
  public static List<X509Certificate> parseCertificates(byte[] pemBytes)
      throws CertificateException {
    CertificateFactory x509 = CertificateFactory.getInstance("X.509");
    List<X509Certificate> all = new ArrayList<>();
    Matcher blocks = CERTIFICATE.matcher(new String(pemBytes, StandardCharsets.ISO_8859_1));
    while (blocks.find()) {
      Certificate one;
      try {
        one = x509.generateCertificate(new ByteArrayInputStream(decodeBase64(blocks.group(1))));
      } catch (CertificateException | IllegalArgumentException e) {
        throw new CertificateException(
            "certificate " + (all.size() + 1) + " cannot be read: " + e.getMessage(), e);
      }
      all.add((X509Certificate) one);
    }
    if (all.isEmpty()) {
      throw new CertificateException(describeMissingBlock(pemBytes, "certificate"));
    }
    return all;
  }

  /**
   * Parses the private key in a PEM file.
   *
   * @param publicKey the matching certificate's public key, which determines the algorithm
   */
  public static PrivateKey parsePrivateKey(byte[] pemBytes, PublicKey publicKey)
      throws GeneralSecurityException {
    Matcher block = KEY.matcher(new String(pemBytes, StandardCharsets.ISO_8859_1));
    if (!block.find()) {
      throw new InvalidKeySpecException(describeMissingBlock(pemBytes, "private key"));
    }
    byte[] bytes;
    try {
      bytes = decodeBase64(block.group(2));
    } catch (IllegalArgumentException e) {
      // Do not chain the cause, because its message quotes part of the private key.
      throw new InvalidKeySpecException("the private key is not valid base64");
    }
    byte[] pkcs8 =
        switch (block.group(1).strip()) {
          case "" -> bytes;
          case "RSA", "EC" -> wrapInPkcs8(bytes, publicKey);
          default ->
              throw new InvalidKeySpecException(
                  "the key type "
                      + block.group(1).strip()
                      + " PRIVATE KEY is not supported; convert the key to unencrypted PKCS#8 with"
                      + " `openssl pkcs8 -topk8 -nocrypt`");
        };
    try {
      return KeyFactory.getInstance(publicKey.getAlgorithm())
          .generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
    } catch (InvalidKeySpecException e) {
      throw new InvalidKeySpecException(
          "the key does not match the certificate, which needs a key of type "
              + publicKey.getAlgorithm(),
          e);
    }
  }

  /** The encoding matters only here, because RFC 7468 allows any bytes outside the blocks. */
  private static String describeMissingBlock(byte[] pemBytes, String what) {
    String message = "the file contains no PEM " + what;
    try {
      var unused = Utf8Text.decode(pemBytes);
      return message;
    } catch (CharConversionException e) {
      return message + ", and " + e.getMessage() + " in PEM format";
    }
  }

  /**
   * Wraps a PKCS#1 or SEC 1 private key in a PKCS#8 structure (RFC 5208). The algorithm identifier
   * is copied from the start of the encoded public key.
   */
  private static byte[] wrapInPkcs8(byte[] key, PublicKey publicKey)
      throws InvalidKeySpecException {
    byte[] encoded = publicKey.getEncoded();
    int outer = 1 + derLengthFieldSize(encoded, 1);
    int length = encoded[outer + 1];
    if (encoded[outer] != 0x30 || length < 0) {
      throw new InvalidKeySpecException("the certificate's public key has an unsupported format");
    }
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    body.writeBytes(new byte[] {2, 1, 0});
    body.write(encoded, outer, 2 + length);
    body.writeBytes(encodeDerElement(4, key));
    return encodeDerElement(0x30, body.toByteArray());
  }

  private static int derLengthFieldSize(byte[] der, int offset) {
    return der[offset] >= 0 ? 1 : 1 + (der[offset] & 0x7f);
  }

  private static byte[] encodeDerElement(int tag, byte[] content) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(tag);
    if (content.length < 0x80) {
      out.write(content.length);
    } else {
      out.write(0x82);
      out.write(content.length >> 8);
      out.write(content.length);
    }
    out.writeBytes(content);
    return out.toByteArray();
  }

  /** Encodes DER bytes as a PEM block. {@code label} is CERTIFICATE or PRIVATE KEY. */
  public static String encode(String label, byte[] der) {
    String base64 = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(der);
    return "-----BEGIN " + label + "-----\n" + base64 + "\n-----END " + label + "-----\n";
  }

  private static byte[] decodeBase64(String base64) {
    return Base64.getMimeDecoder().decode(base64);
  }
}
