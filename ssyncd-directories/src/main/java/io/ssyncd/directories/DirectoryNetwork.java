package io.ssyncd.directories;

import java.io.DataInputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** Connects one shared directory to its copies on the other members. Thread-safe. */
public interface DirectoryNetwork extends AutoCloseable {
  /** The size limit of a request. Responses are streams of any length. */
  int MAX_REQUEST_BYTES = 60 * 1024;

  /** Reads a response. */
  interface ResponseReader<T> {
    T read(DataInputStream response) throws IOException;
  }

  /** Returns the other members that hold the directory, whether they are reachable or not. */
  List<String> peers();

  /**
   * Sends a request to the directory on another member. Fails if the reader does, or if that member
   * fails before the end of its response.
   *
   * @param timeout the longest time without any data or keep-alive
   */
  <T> T request(String peer, byte[] request, Duration timeout, ResponseReader<T> reader)
      throws IOException;

  /** Makes all current and later requests fail at once. */
  @Override
  void close();
}
