package io.ssyncd.node.probe;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.net.InetAddresses;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.io.Checksums;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.probe.ProbeResult.Outcome;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends one probe to one address. It follows no redirect, and no text of the response reaches the
 * result. Like a browser, it returns the cookies that it received, so that repeated probes share
 * one session. Thread-safe.
 *
 * <p>It reads at most 64 KiB. After a failure it starts a new session, so that no cookie ties it to
 * a broken backend.
 */
final class ProbeClient {
  private static final Logger log = LoggerFactory.getLogger(ProbeClient.class);

  static final int MAX_RESPONSE_BYTES = 64 * 1024;
  private static final int MAX_COOKIES = 16;
  private static final int MAX_COOKIE_JARS = 1024;
  private static final Pattern STATUS_LINE = Pattern.compile("HTTP/1\\.[01] ([1-9]\\d\\d)( .*)?");
  private static final Pattern SET_COOKIE =
      Pattern.compile("(?i)set-cookie:[ \t]*([!-~&&[^;=]]{1,128})=([ -~&&[^;]]{0,2048})(;.*)?");

  /** Captures the scheme and port, if the URL has them. */
  private static final Pattern LOCATION =
      Pattern.compile(
          "(?i)location:[ \t]*(?:(https?)://(?:\\[[^]]*]|[^/:?#]*)(?::([1-9]\\d{0,4}))?)?");

  private final MemberRuntime runtime;
  private final NodeLoop timers;
  private final Map<Target, Map<String, String>> cookieJars = new ConcurrentHashMap<>();

  private record Target(Probe probe, InetAddress address) {}

  ProbeClient(MemberRuntime runtime, NodeLoop timers) {
    this.runtime = runtime;
    this.timers = timers;
  }

  /**
   * Blocks for at most the timeout. The result is reported as soon as it is known, which is before
   * the response's body has been read.
   */
  void run(Probe probe, InetAddress address, Duration timeout, Consumer<ProbeResult> onResult)
      throws IOException {
    new Exchange(new Target(probe, address), timeout).run(onResult);
  }

  static String format(InetAddress address) {
    return InetAddresses.toUriString(address);
  }

  private final class Exchange {
    private final Target target;
    private final Probe probe;
    private final Duration timeout;
    private final Socket socket;
    private long startedNanos;
    private volatile boolean timedOut;
    private String failedStep = "did not accept the connection";
    private ProbeResult.@Nullable Certificate certificate;
    private InputStream response = InputStream.nullInputStream();
    private int ownRedirectPort;
    private int bytesLeft = MAX_RESPONSE_BYTES;

    Exchange(Target target, Duration timeout) throws IOException {
      // Unlike a plain socket, a channel uses no SOCKS proxy and closes on an interrupt.
      this.socket = SocketChannel.open().socket();
      this.target = target;
      this.probe = target.probe();
      this.timeout = timeout;
    }

    void run(Consumer<ProbeResult> onResult) throws IOException {
      SSLSocketFactory tls;
      try {
        tls = probe.type() == Probe.Type.HTTPS ? newTlsFactory() : null;
      } catch (GeneralSecurityException e) {
        OwnFiles.closeQuietly(socket);
        throw new IOException("TLS is unavailable: " + e.getMessage(), e);
      }
      startedNanos = runtime.nanoTime();
      // A read timeout would not stop a server that sends one byte at a time.
      NodeLoop.Timer deadline =
          timers.schedule(
              timeout,
              () -> {
                timedOut = true;
                OwnFiles.closeQuietly(socket);
              });
      try {
        onResult.accept(exchange(tls));
        // Closing a socket with unread data resets the connection, which proxies log as an error.
        response.readNBytes(Math.max(0, bytesLeft));
      } catch (IOException e) {
        log.trace("The body of the response to probe {} was cut short.", probe.name(), e);
      } finally {
        deadline.cancel();
        OwnFiles.closeQuietly(socket);
      }
    }

    private ProbeResult exchange(@Nullable SSLSocketFactory tls) {
      try {
        InetSocketAddress remote = new InetSocketAddress(target.address(), probe.port());
        socket.connect(remote);
        InetSocketAddress local = (InetSocketAddress) socket.getLocalSocketAddress();
        socket.getOutputStream().write(ProxyHeader.encode(probe.proxyProtocol(), local, remote));
        if (probe.type() == Probe.Type.TCP) {
          return result(Outcome.PASSED, "");
        }
        socket.setTcpNoDelay(true);
        int status = request(tls == null ? socket : handshake(tls));
        return probe.expects(status)
            ? result(Outcome.PASSED, "")
            : failure("responded with status " + status);
      } catch (IOException | GeneralSecurityException e) {
        cookieJars.remove(target);
        return failure(
            failedStep
                + (timedOut
                    ? " within " + timeout.toMillis() + " ms"
                    : ": " + ErrorText.describe(e)));
      }
    }

    private Socket handshake(SSLSocketFactory factory)
        throws IOException, GeneralSecurityException {
      failedStep = "did not complete the TLS handshake";
      SSLSocket tls =
          (SSLSocket)
              factory.createSocket(socket, target.address().getHostAddress(), probe.port(), true);
      SSLParameters parameters = tls.getSSLParameters();
      // RFC 6066, section 3, allows no IP address as a server name.
      boolean named = !probe.host().isEmpty() && !InetAddresses.isInetAddress(probe.host());
      parameters.setServerNames(named ? List.of(new SNIHostName(probe.host())) : List.of());
      tls.setSSLParameters(parameters);
      tls.startHandshake();
      X509Certificate leaf = (X509Certificate) tls.getSession().getPeerCertificates()[0];
      certificate =
          new ProbeResult.Certificate(
              HexFormat.of().formatHex(Checksums.sha256().digest(leaf.getEncoded())),
              leaf.getNotBefore().toInstant(),
              leaf.getNotAfter().toInstant());
      return tls;
    }

    /** Sends the request, reads the response's header, and returns the status. */
    private int request(Socket connection) throws IOException {
      failedStep = "sent no valid response";
      Map<String, String> cookies = new TreeMap<>(cookieJars.getOrDefault(target, new HashMap<>()));
      connection.getOutputStream().write(formatRequest(cookies).getBytes(ISO_8859_1));
      InputStream in = new BufferedInputStream(connection.getInputStream());
      int status;
      boolean dated = false;
      int redirectPort = 0;
      do {
        Matcher first = STATUS_LINE.matcher(readLine(in));
        if (!first.matches()) {
          throw new ProtocolException("the protocol is not HTTP/1");
        }
        status = Integer.parseInt(first.group(1));
        for (String line = readLine(in); !line.isEmpty(); line = readLine(in)) {
          dated |= line.toLowerCase(Locale.ROOT).startsWith("date:");
          Matcher location = LOCATION.matcher(line);
          if (location.lookingAt()) {
            redirectPort = portOf(location);
          }
          Matcher cookie = SET_COOKIE.matcher(line);
          if (cookie.matches()
              && (cookies.size() < MAX_COOKIES || cookies.containsKey(cookie.group(1)))) {
            cookies.put(cookie.group(1), cookie.group(2));
          }
        }
      } while (status < 200); // An interim response, such as 103, precedes the final one.
      response = in;
      if (cookieJars.size() >= MAX_COOKIE_JARS) {
        cookieJars.clear(); // Only reloads and changed addresses leave this many behind.
      }
      if (probe.expects(status)) {
        cookieJars.put(target, cookies);
        // An origin server must date a redirect (RFC 9110, section 6.6.1). HAProxy and Pound do not
        // date their own.
        ownRedirectPort = status / 100 == 3 && !dated ? redirectPort : 0;
      } else {
        // The session must not tie the probe to a broken backend.
        cookieJars.remove(target);
      }
      return status;
    }

    private int portOf(Matcher location) {
      if (location.group(1) == null) {
        return probe.port();
      }
      return location.group(2) != null
          ? Integer.parseInt(location.group(2))
          : Probe.Type.valueOf(location.group(1).toUpperCase(Locale.ROOT)).defaultPort();
    }

    private String formatRequest(Map<String, String> cookies) {
      String host =
          probe.host().isEmpty() ? format(probe.vip().orElse(target.address())) : probe.host();
      return "GET "
          + probe.path()
          + " HTTP/1.1\r\nHost: "
          + (probe.port() == probe.type().defaultPort() ? host : host + ":" + probe.port())
          + "\r\nUser-Agent: ssyncd-probe\r\nAccept: */*\r\nConnection: close\r\n"
          + (cookies.isEmpty()
              ? ""
              : cookies.entrySet().stream()
                  .map(cookie -> cookie.getKey() + "=" + cookie.getValue())
                  .collect(Collectors.joining("; ", "Cookie: ", "\r\n")))
          + "\r\n";
    }

    private String readLine(InputStream in) throws IOException {
      StringBuilder line = new StringBuilder();
      for (int next = in.read(); next != '\n'; next = in.read()) {
        if (next < 0) {
          throw new ProtocolException("the connection was closed");
        }
        line.append((char) next);
        if (line.length() >= bytesLeft) {
          break;
        }
      }
      bytesLeft -= line.length() + 1;
      if (bytesLeft < 0) {
        throw new ProtocolException("the header exceeds " + MAX_RESPONSE_BYTES + " bytes");
      }
      return line.toString().stripTrailing();
    }

    private ProbeResult failure(String what) {
      return result(Outcome.FAILED, format(target.address()) + ":" + probe.port() + " " + what);
    }

    private ProbeResult result(Outcome outcome, String cause) {
      Duration duration = Duration.ofNanos(runtime.nanoTime() - startedNanos);
      return new ProbeResult(probe.name(), outcome, cause, duration, certificate, ownRedirectPort);
    }
  }

  /** Each probe needs its own context, because a resumed session hides a changed certificate. */
  private static SSLSocketFactory newTlsFactory() throws GeneralSecurityException {
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, new TrustManager[] {new AnyServerCertificate()}, null);
    return context.getSocketFactory();
  }

  /** A probe must see an expired or private certificate to report it, and sends no secret. */
  private static final class AnyServerCertificate implements X509TrustManager {
    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType) {}

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType)
        throws CertificateException {
      throw new CertificateException("a probe accepts no connections");
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
      return new X509Certificate[0];
    }
  }
}
