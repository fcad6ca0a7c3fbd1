package io.ssyncd.log.tls.internal;

import java.net.Socket;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertPathValidatorException.BasicReason;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import java.security.cert.PKIXReason;
import java.security.cert.X509Certificate;
import java.util.List;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;

/**
 * Wraps the JDK's certificate chain validation (PKIX, RFC 5280) with error messages that name the
 * certificate and the problem. The member name in the certificate is not checked here.
 */
final class MemberCertificateVerifier extends X509ExtendedTrustManager {
  private final X509ExtendedTrustManager pkix;
  private final Path caFile;

  /**
   * @param caFile the file from which the CA certificates were read, for error messages
   */
  MemberCertificateVerifier(List<X509Certificate> authorities, Path caFile) {
    this.caFile = caFile;
    try {
      KeyStore anchors = KeyStore.getInstance("PKCS12");
      anchors.load(null, null);
      for (X509Certificate each : authorities) {
        anchors.setCertificateEntry("ca" + anchors.size(), each);
      }
      TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
      factory.init(anchors);
      pkix = findExtendedTrustManager(factory.getTrustManagers());
    } catch (GeneralSecurityException | java.io.IOException e) {
      throw new IllegalStateException("this Java runtime does not support PKCS12 or PKIX", e);
    }
  }

  private static X509ExtendedTrustManager findExtendedTrustManager(TrustManager[] trustManagers) {
    for (TrustManager each : trustManagers) {
      if (each instanceof X509ExtendedTrustManager found) {
        return found;
      }
    }
    throw new IllegalStateException("this Java runtime has no X509ExtendedTrustManager for PKIX");
  }

  private interface CertificateChainCheck {
    void run() throws CertificateException;
  }

  private void validateChain(X509Certificate[] chain, CertificateChainCheck pkixCheck)
      throws CertificateException {
    try {
      pkixCheck.run();
    } catch (CertificateException e) {
      throw new CertificateException(
          "the certificate of " + MemberName.describe(chain[0]) + " " + describeProblem(e), e);
    }
  }

  private String describeProblem(CertificateException problem) {
    for (Throwable cause = problem; cause != null; cause = cause.getCause()) {
      if (cause instanceof CertificateExpiredException) {
        return "has expired: " + cause.getMessage();
      }
      if (cause instanceof CertificateNotYetValidException) {
        return "is not valid yet, or a host's clock is wrong: " + cause.getMessage();
      }
      if (cause instanceof CertPathBuilderException || isUntrustedIssuer(cause)) {
        return "was signed by another CA than the one in "
            + caFile
            + "; create the CA only once, and give all members the same ca.crt";
      }
    }
    return "was rejected: " + problem.getMessage();
  }

  /**
   * Returns whether the certificate was signed by an untrusted CA, including one with a trusted
   * CA's name but a different key.
   */
  private static boolean isUntrustedIssuer(Throwable cause) {
    return cause instanceof CertPathValidatorException invalid
        && (invalid.getReason() == PKIXReason.NO_TRUST_ANCHOR
            || invalid.getReason() == BasicReason.INVALID_SIGNATURE);
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type) throws CertificateException {
    validateChain(chain, () -> pkix.checkClientTrusted(chain, type));
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket)
      throws CertificateException {
    validateChain(chain, () -> pkix.checkClientTrusted(chain, type, socket));
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine)
      throws CertificateException {
    validateChain(chain, () -> pkix.checkClientTrusted(chain, type, engine));
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type) throws CertificateException {
    validateChain(chain, () -> pkix.checkServerTrusted(chain, type));
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket)
      throws CertificateException {
    validateChain(chain, () -> pkix.checkServerTrusted(chain, type, socket));
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine)
      throws CertificateException {
    validateChain(chain, () -> pkix.checkServerTrusted(chain, type, engine));
  }

  @Override
  public X509Certificate[] getAcceptedIssuers() {
    return pkix.getAcceptedIssuers();
  }
}
