package io.ssyncd.sink.pair;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.HostRecords;
import io.ssyncd.table.state.SessionTable;
import io.ssyncd.testkit.ProtocolCaptures;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.net.Socket;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class LegacyBackupConnectionTest {
  private static final byte[] HELLO = ProtocolCaptures.readCapture("50");

  /**
   * Regression test: after the initial full transfer, further data from the backup must not
   * re-enable the ten-second handshake timeout.
   */
  @Test
  @Timeout(60)
  void handshakeTimeoutStaysDisabledAfterHandshake() throws InterruptedException {
    ScriptedSocket socket = new ScriptedSocket(HELLO, new byte[] {HELLO[0]});
    LegacyBackupConnection link =
        new LegacyBackupConnection(
            socket,
            new SessionTable(),
            entry -> new long[0],
            HostRecords.NONE,
            new LegacyBackupCounters(),
            10);
    Thread sender = new Thread(link::sendLoop);
    sender.start();
    link.receiveLoop();
    sender.join();
    assertThat(socket.timeouts).startsWith(10_000).endsWith(0).hasSizeGreaterThan(1);
    assertThat(link.findReasonToDisconnect(Long.MAX_VALUE)).isNull();
  }

  /**
   * A socket that delivers the handshake at once, and further input only after the connection has
   * sent the full state.
   */
  private static final class ScriptedSocket extends Socket {
    final List<Integer> timeouts = new ArrayList<>();
    private final Deque<byte[]> incoming = new ArrayDeque<>();
    private final CountDownLatch handshakeRead = new CountDownLatch(1);

    /**
     * Counts three writes. The first may have begun before the backup's request and the second
     * sends the state, so the third proves that the state was sent.
     */
    private final CountDownLatch fullStateSent = new CountDownLatch(3);

    ScriptedSocket(byte[]... incoming) {
      this.incoming.addAll(List.of(incoming));
    }

    @Override
    public synchronized void setSoTimeout(int millis) {
      timeouts.add(millis);
    }

    @Override
    public InputStream getInputStream() {
      return new InputStream() {
        @Override
        public int read() {
          throw new UnsupportedOperationException("it reads parts");
        }

        @Override
        public int read(byte[] to) throws IOException {
          return read(to, 0, to.length);
        }

        @Override
        public int read(byte[] to, int from, int length) throws IOException {
          byte[] next = incoming.poll();
          if (next != HELLO) {
            handshakeRead.countDown();
            await(fullStateSent);
          }
          if (next == null) {
            return -1;
          }
          System.arraycopy(next, 0, to, from, next.length);
          return next.length;
        }
      };
    }

    @Override
    public OutputStream getOutputStream() {
      return new OutputStream() {
        @Override
        public void write(int each) {}

        @Override
        public void write(byte[] bytes, int from, int length) throws IOException {
          if (handshakeRead.getCount() == 0) {
            fullStateSent.countDown();
          }
        }
      };
    }

    private static void await(CountDownLatch latch) throws IOException {
      try {
        latch.await();
      } catch (InterruptedException e) {
        throw new InterruptedIOException();
      }
    }
  }
}
