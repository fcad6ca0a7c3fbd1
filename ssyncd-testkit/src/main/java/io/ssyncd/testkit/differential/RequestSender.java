package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.DaemonCluster;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;

/** Sends each request on a new connection. Thread-safe. */
final class RequestSender {
  private final SSLSocketFactory tls;

  RequestSender(Path authority) throws IOException {
    try (InputStream in = Files.newInputStream(authority)) {
      KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
      trusted.load(null, null);
      trusted.setCertificateEntry(
          "ca", CertificateFactory.getInstance("X.509").generateCertificate(in));
      TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
      trust.init(trusted);
      // A resumed session of TLS 1.2 needs no key exchange, which would dominate a round's time.
      SSLContext context = SSLContext.getInstance("TLSv1.2");
      context.init(null, trust.getTrustManagers(), null);
      tls = context.getSocketFactory();
    } catch (GeneralSecurityException e) {
      throw new IOException("The certificate " + authority + " is unusable.", e);
    }
  }

  /** A failed connection is a result to compare, so it yields a response with the status 0. */
  Response send(String balancer, int port, Request request) {
    long startNanos = System.nanoTime();
    try (Socket tcp = new Socket()) {
      int timeoutMs = (int) DaemonCluster.TIMEOUT.toMillis();
      tcp.setSoTimeout(timeoutMs);
      tcp.setTcpNoDelay(true);
      // Closing with a reset leaves no port in TIME_WAIT.
      tcp.setSoLinger(true, 0);
      tcp.connect(new InetSocketAddress(balancer, port), timeoutMs);
      tcp.getOutputStream().write(request.proxyHeader());
      if (!request.site().has(Site.Trait.TLS)) {
        return exchange(tcp, request, startNanos);
      }
      try (Socket secure = tls.createSocket(tcp, balancer, port, true)) {
        return exchange(secure, request, startNanos);
      }
    } catch (IOException e) {
      return Response.none(e.toString());
    }
  }

  private static Response exchange(Socket socket, Request request, long startNanos)
      throws IOException {
    socket.getOutputStream().write(request.httpMessage());
    BufferedReader in =
        new BufferedReader(
            new InputStreamReader(socket.getInputStream(), StandardCharsets.ISO_8859_1), 1024);
    String statusLine = in.readLine();
    if (statusLine == null) {
      return Response.none("the connection was closed");
    }
    Map<String, String> headers = new HashMap<>();
    for (String line = in.readLine(); line != null && !line.isEmpty(); line = in.readLine()) {
      int colon = line.indexOf(':');
      headers.put(
          line.substring(0, colon).toLowerCase(Locale.ROOT), line.substring(colon + 1).strip());
    }
    if (headers.containsKey("x-stopping")) {
      return Response.none("the old process responded");
    }
    String server = headers.getOrDefault("x-server", "0:0");
    int colon = server.indexOf(':');
    return new Response(
        Integer.parseInt(statusLine.substring(9, 12)),
        Machines.numberOf(server.substring(0, colon)),
        Integer.parseInt(server.substring(colon + 1)),
        headers.getOrDefault("x-for", ""),
        "after " + (System.nanoTime() - startNanos) / 1_000_000 + " ms");
  }
}
