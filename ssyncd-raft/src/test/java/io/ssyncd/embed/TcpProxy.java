package io.ssyncd.embed;

import static io.ssyncd.log.LoopbackNetwork.PORT;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Forwards connections from a source address of its own, as a sidecar or source NAT does. */
final class TcpProxy implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(TcpProxy.class);

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final ServerSocket server;

  TcpProxy(String listen, String target, String source) throws IOException {
    server = new ServerSocket(PORT, 50, InetAddress.getByName(listen));
    threads.execute(
        () -> {
          while (!server.isClosed()) {
            try {
              forward(server.accept(), target, source);
            } catch (IOException e) {
              log.debug("The proxy is closed, or {} is down.", target, e);
            }
          }
        });
  }

  String address() {
    return server.getInetAddress().getHostAddress() + ":" + PORT;
  }

  private void forward(Socket in, String target, String source) throws IOException {
    try {
      Socket out = new Socket(target, PORT, InetAddress.getByName(source), 0);
      threads.execute(() -> copy(in, out));
      threads.execute(() -> copy(out, in));
    } catch (IOException e) {
      in.close();
      throw e;
    }
  }

  private static void copy(Socket from, Socket to) {
    try (from;
        to) {
      from.getInputStream().transferTo(to.getOutputStream());
    } catch (IOException e) {
      log.debug("The opposite direction of a proxied connection has ended.", e);
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
    threads.shutdown();
  }
}
