package io.ssyncd.data.stream;

import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.log.tls.internal.Credentials;
import io.ssyncd.log.tls.internal.CredentialsException;
import io.ssyncd.log.tls.internal.MemberName;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sets up mutual TLS 1.3 with this member's certificate files, and reloads the files when they
 * change. Thread-safe.
 */
final class DataTls {
  private static final Logger log = LoggerFactory.getLogger(DataTls.class);

  private static final String AES = "TLS_AES_128_GCM_SHA256";
  private static final String CHACHA20 = "TLS_CHACHA20_POLY1305_SHA256";

  private final TlsFiles files;
  private final MemberName self;
  private String fingerprint = "";
  private @Nullable SSLContext context;

  /** The files are first read at the first handshake. */
  DataTls(TlsFiles files, MemberName self) {
    this.files = files;
    this.self = self;
  }

  /** Performs the client's TLS handshake. The peer may be any member of this cluster. */
  DataConnection openAsClient(Socket tcpSocket) throws IOException {
    return handshake(tcpSocket, /* client= */ true);
  }

  /** Performs the server's TLS handshake. The peer may be any member of this cluster. */
  DataConnection openAsServer(Socket tcpSocket) throws IOException {
    return handshake(tcpSocket, /* client= */ false);
  }

  private DataConnection handshake(Socket tcpSocket, boolean client) throws IOException {
    tcpSocket.setTcpNoDelay(true);
    tcpSocket.setSoTimeout((int) DataConnection.RESPONSE_TIMEOUT.toMillis());

    SSLSocket socket =
        (SSLSocket)
            getOrReloadSslContext()
                .getSocketFactory()
                .createSocket(tcpSocket, null, tcpSocket.getPort(), true);
    socket.setUseClientMode(client);
    socket.setNeedClientAuth(true);
    socket.setEnabledProtocols(new String[] {"TLSv1.3"});
    setCipherPreference(socket, NativeAesGcm.install());
    socket.startHandshake();
    try {
      X509Certificate peerCertificate =
          (X509Certificate) socket.getSession().getPeerCertificates()[0];
      // Check the expiry explicitly, because resuming a TLS session skips certificate validation.
      peerCertificate.checkValidity();
      MemberName peer = MemberName.of(peerCertificate);
      if (!peer.cluster().equals(self.cluster())) {
        throw new IOException(peer + " belongs to another cluster");
      }
      return new DataConnection(tcpSocket, socket, peer.member());
    } catch (CertificateException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  /**
   * Makes the handshake select AES only if both members have {@link NativeAesGcm}, because the
   * JDK's AES takes five times as long as its ChaCha20 without the C2 JIT compiler. A server with
   * native AES follows the client's preference. Any other server selects ChaCha20.
   */
  static void setCipherPreference(SSLSocket socket, boolean nativeAes) {
    SSLParameters parameters = socket.getSSLParameters();
    parameters.setCipherSuites(
        nativeAes ? new String[] {AES, CHACHA20} : new String[] {CHACHA20, AES});
    parameters.setUseCipherSuitesOrder(!nativeAes);
    socket.setSSLParameters(parameters);
  }

  synchronized SSLContext getOrReloadSslContext() throws IOException {
    String now = files.fingerprint();
    if (context == null || !now.equals(fingerprint)) {
      fingerprint = now;
      try {
        context = loadSslContext();
      } catch (CredentialsException | GeneralSecurityException e) {
        if (context == null) {
          throw new IOException(e.getMessage(), e);
        }
        log.warn(
            "Cannot reload the TLS certificate for data.port. The current certificate stays in use:"
                + " {}",
            e.getMessage());
      }
    }
    return context;
  }

  private SSLContext loadSslContext()
      throws CredentialsException, GeneralSecurityException, IOException {
    Credentials credentials = Credentials.load(files, self);
    // The key store exists only in memory. It uses the JKS format, because building a PKCS12 key
    // store would take about a second.
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setKeyEntry(
        "member",
        credentials.key(),
        new char[0],
        credentials.chain().toArray(X509Certificate[]::new));
    KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
    keys.init(store, new char[0]);
    SSLContext newContext = SSLContext.getInstance("TLS");
    newContext.init(keys.getKeyManagers(), new TrustManager[] {credentials.trust()}, null);
    return newContext;
  }
}
