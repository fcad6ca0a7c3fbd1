package io.ssyncd.source.pound;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Pointer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices that another program has connected to a Unix socket. Linux updates the access time of the
 * socket's file on {@code connect}. With the default mount option {@code relatime} it does so only
 * if the file was changed since the last access, so the file is touched first. With {@code
 * noatime}, nothing is noticed.
 */
final class ForeignConnectionDetector {
  private static final Logger log = LoggerFactory.getLogger(ForeignConnectionDetector.class);

  /** Public, because jnr-ffi generates a class that implements it. */
  public interface LibC {
    /** {@code man 3 lutimes}. Without times it needs only write permission, not ownership. */
    int lutimes(String path, @Nullable Pointer times);
  }

  private static final LibC LIBC = LibraryLoader.create(LibC.class).load("c");

  private final Path socket;
  private final BasicFileAttributes touched;

  private ForeignConnectionDetector(Path socket, BasicFileAttributes touched) {
    this.socket = socket;
    this.touched = touched;
  }

  /** Starts to watch a socket's file; returns null if it cannot be touched. */
  static @Nullable ForeignConnectionDetector watch(Path socket) {
    try {
      if (!attributes(socket).isOther() || LIBC.lutimes(socket.toString(), null) != 0) {
        throw new IOException("the socket file is a symbolic link or is not writable");
      }
      return new ForeignConnectionDetector(socket, attributes(socket));
    } catch (IOException e) {
      log.info("Cannot detect other programs that connect to {}: {}", socket, e.toString());
      return null;
    }
  }

  /** Returns whether a program has connected since {@link #watch}. */
  boolean wasDetected() {
    try {
      BasicFileAttributes now = attributes(socket);
      // A new modification time means another socket, or a touch; neither is a connection.
      return now.lastModifiedTime().equals(touched.lastModifiedTime())
          && !now.lastAccessTime().equals(touched.lastAccessTime());
    } catch (IOException e) {
      return false; // No program can connect to a file that was removed.
    }
  }

  private static BasicFileAttributes attributes(Path file) throws IOException {
    return Files.readAttributes(file, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
  }
}
