package io.ssyncd.log.tls.internal;

import java.security.cert.CertificateException;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/**
 * The member identity in a certificate, stored as the subject alternative name {@code
 * ssyncd://CLUSTER/MEMBER}. All other names are ignored, so other certificates from the same CA do
 * not grant membership.
 *
 * @param cluster the cluster's name
 * @param member the member's name
 */
public record MemberName(String cluster, String member) {
  private static final String SCHEME = "ssyncd://";

  /** The type code of a URI in a subject alternative name (RFC 5280, section 4.2.1.6). */
  private static final int SAN_TYPE_URI = 6;

  /** Returns the identity as the URI that appears in the certificate. */
  public String uri() {
    return SCHEME + cluster + "/" + member;
  }

  public static String caCertificateUri(String cluster) {
    return SCHEME + cluster;
  }

  /**
   * Returns the member that a certificate names.
   *
   * @throws CertificateException unless the certificate names exactly one member
   */
  public static MemberName of(X509Certificate certificate) throws CertificateException {
    List<MemberName> names = new ArrayList<>();
    for (String uri : ssyncdUris(certificate)) {
      int slash = uri.indexOf('/', SCHEME.length());
      if (slash > SCHEME.length() && slash < uri.length() - 1) {
        names.add(new MemberName(uri.substring(SCHEME.length(), slash), uri.substring(slash + 1)));
      }
    }
    if (names.size() != 1) {
      throw new CertificateException(
          names.isEmpty()
              ? "the certificate of "
                  + subjectDistinguishedName(certificate)
                  + " names no member; it needs the subject alternative name"
                  + " URI:ssyncd://CLUSTER/MEMBER"
              : "the certificate of "
                  + subjectDistinguishedName(certificate)
                  + " names "
                  + names.size()
                  + " members, but must name exactly one");
    }
    return names.get(0);
  }

  /**
   * Returns the certificate's member URI for use in messages, or its subject if it names no single
   * member.
   */
  static String describe(X509Certificate certificate) {
    try {
      return of(certificate).uri();
    } catch (CertificateException e) {
      return subjectDistinguishedName(certificate);
    }
  }

  /**
   * Returns all {@code ssyncd://} URIs among the certificate's subject alternative names, including
   * CA URIs.
   */
  public static List<String> ssyncdUris(X509Certificate certificate)
      throws CertificateParsingException {
    Collection<List<?>> names = certificate.getSubjectAlternativeNames();
    return names == null
        ? List.of()
        : names.stream()
            .filter(name -> Integer.valueOf(SAN_TYPE_URI).equals(name.get(0)))
            .map(name -> String.valueOf(name.get(1)))
            .filter(uri -> uri.startsWith(SCHEME))
            .toList();
  }

  private static String subjectDistinguishedName(X509Certificate certificate) {
    return certificate.getSubjectX500Principal().getName();
  }

  @Override
  public String toString() {
    return uri();
  }
}
