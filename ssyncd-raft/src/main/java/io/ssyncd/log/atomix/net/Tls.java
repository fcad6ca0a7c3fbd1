package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.SupportedCipherSuiteFilter;
import io.ssyncd.log.Audience;
import io.ssyncd.log.LogWarning;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.log.tls.internal.Credentials;
import io.ssyncd.log.tls.internal.CredentialsException;
import io.ssyncd.log.tls.internal.MemberName;
import java.security.GeneralSecurityException;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Provides mutual TLS between members, using the JDK's implementation. The certificate files are
 * reloaded while the member runs. New certificates apply to new connections, and the previous ones
 * stay in use if the new files are invalid. Thread-safe.
 */
public final class Tls {
  private static final Logger log = LoggerFactory.getLogger(Tls.class);

  private static final String[] PROTOCOLS = {"TLSv1.3", "TLSv1.2"};

  private final TlsFiles files;
  private final MemberName self;
  private final Audience audience;
  private final TransportCounters counters;
  private final ExecutorService handshakeExecutor;
  private volatile ActiveContexts active;
  private volatile @Nullable String failure;
  private volatile Optional<String> keyPermissionWarning;
  private String processedFingerprint;
  private String failedFingerprint = "";

  /**
   * The credentials and TLS contexts that are currently in use.
   *
   * @param reloadCount incremented at each certificate reload
   */
  private record ActiveContexts(
      Credentials credentials, SslContext server, SslContext client, long reloadCount) {}

  /**
   * Loads the certificate, key and CA files.
   *
   * @throws CredentialsException if a file is unusable
   */
  Tls(TlsFiles files, MemberName self, TransportCounters counters, Audience audience)
      throws CredentialsException {
    this.files = files;
    this.audience = audience;
    this.self = self;
    this.counters = counters;
    this.processedFingerprint = files.fingerprint();
    this.keyPermissionWarning = files.exposure();
    this.active = loadContexts(0);
    // Handshakes are computed on their own thread, so that they cannot delay heartbeats.
    this.handshakeExecutor =
        Executors.newSingleThreadExecutor(Threads.daemonFactory("ssyncd-tls-" + self.member()));
    log.info(
        "Members authenticate each other with TLS. The certificate of {} is valid until {}.",
        self,
        active.credentials.validUntil());
  }

  private ActiveContexts loadContexts(long reloadCount) throws CredentialsException {
    Credentials credentials =
        audience == Audience.OPERATOR
            ? Credentials.load(files, self)
            : Credentials.load(
                files,
                self,
                "the name in builder(...) is "
                    + self.cluster()
                    + "; change that name, or create new certificates with"
                    + " io.ssyncd.log.tls.Authority");
    X509Certificate[] chain = credentials.chain().toArray(X509Certificate[]::new);
    try {
      return new ActiveContexts(
          credentials,
          applyCommonSettings(SslContextBuilder.forServer(credentials.key(), chain), credentials)
              .clientAuth(ClientAuth.REQUIRE)
              .build(),
          applyCommonSettings(
                  SslContextBuilder.forClient().keyManager(credentials.key(), chain), credentials)
              .endpointIdentificationAlgorithm(
                  // Passing null disables Netty 4.2's host name verification. That check does not
                  // apply, because ssyncd's certificates contain member names instead of host
                  // names.
                  null)
              .build(),
          reloadCount);
    } catch (SSLException e) {
      throw new IllegalStateException(
          "Java's TLS implementation rejected a certificate or key that had passed ssyncd's own"
              + " checks",
          e);
    }
  }

  /**
   * Returns the JDK's default cipher suites with ChaCha20 first. The daemon runs without the JVM's
   * C2 compiler, and AES then takes five times as long as ChaCha20.
   */
  private static List<String> preferredCipherSuites() throws SSLException {
    try {
      // The default context would keep all of the system's CA certificates in memory.
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(new KeyManager[0], new TrustManager[0], null);
      String[] all = context.getDefaultSSLParameters().getCipherSuites();
      return Arrays.stream(all)
          .sorted(Comparator.comparing(name -> !name.contains("CHACHA20")))
          .toList();
    } catch (GeneralSecurityException e) {
      throw new SSLException(e);
    }
  }

  private static SslContextBuilder applyCommonSettings(
      SslContextBuilder builder, Credentials credentials) throws SSLException {
    return builder
        .ciphers(preferredCipherSuites(), SupportedCipherSuiteFilter.INSTANCE)
        .sslProvider(SslProvider.JDK)
        .protocols(PROTOCOLS)
        .trustManager(credentials.trust());
  }

  /** Creates the TLS handler for an incoming connection. */
  ChannelHandler newServerHandler(ByteBufAllocator allocator) {
    return active.server.newHandler(allocator, handshakeExecutor);
  }

  /**
   * Creates the TLS handler for an outgoing connection. The handler is not given the peer's host
   * name, because the peer's certificate is checked against its member name instead. As a side
   * effect, the client never resumes an earlier TLS session.
   */
  ChannelHandler newClientHandler(ByteBufAllocator allocator) {
    return active.client.newHandler(allocator, handshakeExecutor);
  }

  /** Stops the thread that computes TLS handshakes. */
  void close() {
    handshakeExecutor.shutdownNow();
  }

  long certificateReloadCount() {
    return active.reloadCount;
  }

  /**
   * Reloads the certificate files if they have changed and are valid. Performs blocking file I/O.
   */
  synchronized void reloadIfChanged() {
    keyPermissionWarning = files.exposure();
    String currentFingerprint = files.fingerprint();
    if (currentFingerprint.equals(processedFingerprint)) {
      return;
    }
    try {
      active = loadContexts(active.reloadCount + 1);
      processedFingerprint = currentFingerprint;
      failure = null;
      counters.tlsRenewals.increment();
      log.info(
          "Loaded the renewed certificate of {}, which is valid until {}.",
          self,
          active.credentials.validUntil());
    } catch (CredentialsException e) {
      // During a renewal, the certificate file and the key file are replaced one after the other,
      // so they may briefly not match. Therefore ignore the first load failure, and report the
      // error only if the files are unchanged at the next attempt.
      if (!currentFingerprint.equals(failedFingerprint)) {
        failedFingerprint = currentFingerprint;
        return;
      }
      processedFingerprint = currentFingerprint;
      failure = e.getMessage();
      counters.tlsRenewalFailures.increment();
      log.warn(
          "Cannot load the changed TLS files, so the previous certificate stays in use: {}.",
          e.getMessage());
    }
  }

  /** Returns warnings about a failed reload, a world-readable key, or an expiring certificate. */
  List<LogWarning> certificateAndKeyWarnings() {
    List<LogWarning> all = new ArrayList<>();
    String failed = failure;
    if (failed != null) {
      all.add(
          new LogWarning(
              "tls-renewal-failed",
              audience.choose("The files of cluster.tls", "The files in the tls(...) directory")
                  + " have changed but cannot be loaded, so the previous"
                  + " certificate stays in use: "
                  + failed
                  + "."));
    }
    keyPermissionWarning.ifPresent(text -> all.add(new LogWarning("key-readable", text)));
    active
        .credentials
        .endsSoon(Instant.now())
        .ifPresent(text -> all.add(new LogWarning("certificate-expires", text)));
    return all;
  }

  /**
   * Returns the member named in the peer's certificate. The TLS handshake must be complete.
   *
   * @throws CertificateException if the certificate names no member, or a member of another cluster
   */
  MemberName peerName(Channel channel) throws CertificateException {
    MemberName named = MemberName.of(peerCertificates(channel)[0]);
    if (!named.cluster().equals(self.cluster())) {
      throw new CertificateException(
          "the peer's certificate "
              + named
              + " is for another cluster; "
              + audience.choose("cluster.name", "the cluster name")
              + " on this member is "
              + self.cluster());
    }
    return named;
  }

  /**
   * Returns why the peer's certificate is no longer valid, for example because it expired or its CA
   * was removed. Returns null if it is still valid or the handshake is incomplete.
   */
  @Nullable String findCertificateProblem(Channel channel) {
    try {
      return active.credentials.objection(peerCertificates(channel)).orElse(null);
    } catch (CertificateException notYet) {
      return null;
    }
  }

  private static X509Certificate[] peerCertificates(Channel channel) throws CertificateException {
    SslHandler handler = channel.pipeline().get(SslHandler.class);
    if (handler == null) {
      throw new CertificateException("the connection does not use TLS");
    }
    try {
      Certificate[] chain = handler.engine().getSession().getPeerCertificates();
      return Arrays.copyOf(chain, chain.length, X509Certificate[].class);
    } catch (SSLPeerUnverifiedException e) {
      throw new CertificateException("the peer presented no certificate", e);
    }
  }
}
