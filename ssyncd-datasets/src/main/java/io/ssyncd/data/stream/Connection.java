package io.ssyncd.data.stream;

import io.ssyncd.data.DataException;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.time.Duration;
import javax.net.ssl.SSLSocket;

/**
 * A connection on the dataset port, which carries one request and its response at a time.
 *
 * <pre>
 * question: length i32 | bytes
 * answer:   chunk* | (-1 i32, length of all i64  or  -2 i32, refused u8, text)
 * chunk:    length i32 up to 64 KiB | bytes; an empty one says "still at it"
 * </pre>
 *
 * An empty chunk is a keep-alive.
 */
final class Connection {
  /**
   * The read timeout for the handshake and for short requests. A busy server sends keep-alives
   * within this time.
   */
  static final Duration PROMPT = Duration.ofSeconds(5);

  /** The maximum time without data during a transfer stream or between two requests. */
  static final Duration SILENCE = Duration.ofSeconds(60);

  private static final int CHUNK = 64 * 1024;
  private static final int END = -1;
  private static final int FAILED = -2;

  private final Socket plain;
  private final DataInputStream in;
  private final DataOutputStream out;
  private final String member;
  private volatile long movedNanos = System.nanoTime();

  /** Receives the chunks of a response. */
  interface Chunks {
    void take(byte[] bytes, int length) throws IOException;
  }

  Connection(Socket plain, SSLSocket socket, String member) throws IOException {
    this.plain = plain;
    this.in = new DataInputStream(socket.getInputStream());
    this.out =
        new DataOutputStream(
            new BufferedOutputStream(socket.getOutputStream(), CHUNK + Integer.BYTES));
    this.member = member;
  }

  /** Returns the name of the member at the other end. */
  String member() {
    return member;
  }

  /**
   * Returns the underlying TCP socket. Closing it aborts the connection immediately, whereas
   * closing the TLS socket would wait for a blocked writer.
   */
  Socket plain() {
    return plain;
  }

  boolean isSilentFor(Duration time) {
    return System.nanoTime() - movedNanos > time.toNanos();
  }

  void ask(byte[] question, Duration silence, Chunks to) throws IOException {
    plain.setSoTimeout((int) silence.toMillis());
    chunk(question, 0, question.length);
    byte[] bytes = new byte[CHUNK];
    long all = 0;
    for (int length = in.readInt(); length != END; length = in.readInt()) {
      if (length == FAILED) {
        boolean refused = in.readBoolean();
        throw new DataException(
            refused ? DataException.Reason.REFUSED : DataException.Reason.FAILED,
            member + ": " + in.readUTF());
      }
      in.readFully(bytes, 0, checked(length));
      to.take(bytes, length);
      all += length;
    }
    if (in.readLong() != all) {
      throw new IOException("the response from " + member + " is incomplete");
    }
    movedNanos = System.nanoTime();
  }

  /** Serves requests until the peer disconnects, which causes an {@link java.io.EOFException}. */
  void serve(StreamServer.Answers answers) throws IOException {
    plain.setSoTimeout((int) SILENCE.toMillis());
    while (true) {
      byte[] question = new byte[checked(in.readInt())];
      in.readFully(question);
      movedNanos = System.nanoTime();
      Answer answer = new Answer();
      try {
        answers.answer(member, question, answer);
        out.writeInt(END);
        out.writeLong(answer.length);
      } catch (IOException e) {
        out.writeInt(FAILED);
        out.writeBoolean(DataException.reasonOf(e) == DataException.Reason.REFUSED);
        out.writeUTF(String.valueOf(e.getMessage()));
      }
      out.flush();
    }
  }

  private void chunk(byte[] bytes, int from, int length) throws IOException {
    out.writeInt(checked(length));
    out.write(bytes, from, length);
    out.flush();
    movedNanos = System.nanoTime();
  }

  private static int checked(int length) throws IOException {
    if (length < 0 || length > CHUNK) {
      throw new IOException(
          "the dataset stream has a chunk with an invalid length of " + length + " bytes");
    }
    return length;
  }

  private final class Answer extends OutputStream {
    private long length;

    @Override
    public void write(int one) throws IOException {
      write(new byte[] {(byte) one}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int from, int count) throws IOException {
      for (int done = 0; done < count; done += CHUNK) {
        chunk(bytes, from + done, Math.min(CHUNK, count - done));
      }
      length += count;
    }

    @Override
    public void flush() throws IOException {
      chunk(new byte[0], 0, 0);
    }
  }
}
