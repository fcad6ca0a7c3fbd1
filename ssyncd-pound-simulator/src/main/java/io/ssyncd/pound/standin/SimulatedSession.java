package io.ssyncd.pound.standin;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;

/**
 * A snapshot of one sticky session in the simulator.
 *
 * @param listener the listener's index
 * @param service the service's index
 * @param backend the backend's index
 * @param key 1 to 256 bytes without NUL; not copied, so callers must not modify it
 * @param backendAddress the backend's address without the port
 * @param lastAccess Unix seconds; stored as 64 bits, but events carry only the low 32
 */
@SuppressWarnings("ArrayRecordComponent")
public record SimulatedSession(
    int listener, int service, int backend, byte[] key, String backendAddress, long lastAccess) {

  /**
   * Formats the session as a line of the {@code dump} command: {@code L S B KEYHEX CONTENT
   * LASTACCESS}.
   */
  public String toDumpLine() {
    return listener
        + " "
        + service
        + " "
        + backend
        + " "
        + HexFormat.of().formatHex(key)
        + " "
        + backendAddress
        + " "
        + lastAccess;
  }

  /** Parses one output line of the simulator's {@code dump} command. */
  public static SimulatedSession parse(String line) {
    String[] f = line.split(" ", -1);
    if (f.length != 6) {
      throw new IllegalArgumentException("a dump line must have 6 fields, not " + f.length);
    }
    return new SimulatedSession(
        Integer.parseInt(f[0]),
        Integer.parseInt(f[1]),
        Integer.parseInt(f[2]),
        HexFormat.of().parseHex(f[3]),
        f[4],
        Long.parseLong(f[5]));
  }

  /** Returns the key decoded as ISO-8859-1. Use it only in tests, where keys are not secret. */
  public String keyText() {
    return new String(key, StandardCharsets.ISO_8859_1);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof SimulatedSession o
        && listener == o.listener
        && service == o.service
        && backend == o.backend
        && lastAccess == o.lastAccess
        && backendAddress.equals(o.backendAddress)
        && Arrays.equals(key, o.key);
  }

  @Override
  public int hashCode() {
    return 31 * Arrays.hashCode(key) + Long.hashCode(lastAccess);
  }

  /** Omits the key, because it may be a password. */
  @Override
  public String toString() {
    return "Session[" + listener + "/" + service + "/" + backend + ", " + key.length + " bytes]";
  }
}
