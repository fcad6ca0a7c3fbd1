package io.ssyncd.daemon.systemd;

import java.util.Optional;
import jnr.ffi.Runtime;

/**
 * Checks at startup that jffi can load its native library. Otherwise each feature that makes native
 * calls fails later with an error that does not name the cause.
 */
public final class NativeLibraryCheck {
  private NativeLibraryCheck() {}

  /** Loads the library. Returns a message for the operator if that fails. */
  public static Optional<String> findProblem() {
    try {
      int unused = Runtime.getSystemRuntime().addressSize();
      return Optional.empty();
    } catch (LinkageError e) {
      return Optional.of(
          "Cannot load the native library for system calls, so notifications to systemd, Pound's"
              + " sockets, netlink and file sets do not work. The library is unpacked into "
              + System.getProperty("jffi.extract.dir", System.getProperty("java.io.tmpdir"))
              + ", which must be writable and not mounted noexec. To use another directory, add"
              + " -Djffi.extract.dir=DIR to SSYNCD_JAVA_OPTS. Cause: "
              + e);
    }
  }
}
