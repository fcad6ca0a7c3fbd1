package io.ssyncd.source.pound;

import static io.ssyncd.source.socket.LibC.LIBC;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that another program has connected to a Unix socket, by watching the socket file's access
 * time. Linux updates that time on {@code connect}.
 *
 * <p>With the default mount option {@code relatime}, Linux does so only if the file has changed
 * since its last access. This class therefore touches the file when it starts watching. With {@code
 * noatime}, connections cannot be detected.
 */
final class ThirdPartyConnectionDetector {
  private static final Logger log = LoggerFactory.getLogger(ThirdPartyConnectionDetector.class);

  private final Path socket;
  private final BasicFileAttributes touched;

  private ThirdPartyConnectionDetector(Path socket, BasicFileAttributes touched) {
    this.socket = socket;
    this.touched = touched;
  }

  /** Starts watching a socket file. Returns null if the file's timestamps cannot be updated. */
  static @Nullable ThirdPartyConnectionDetector startWatching(Path socket) {
    try {
      if (!readFileAttributes(socket).isOther() || LIBC.lutimes(socket.toString(), null) != 0) {
        throw new IOException("the socket file is a symbolic link or is not writable");
      }
      return new ThirdPartyConnectionDetector(socket, readFileAttributes(socket));
    } catch (IOException e) {
      log.info("Cannot detect other programs that connect to {}: {}", socket, e.toString());
      return null;
    }
  }

  /** Returns whether a program has connected since {@link #startWatching}. */
  boolean hasThirdPartyConnected() {
    try {
      BasicFileAttributes now = readFileAttributes(socket);
      // A connection changes only the socket file's access time. If the modification time changed
      // too, the file was re-created or touched instead.
      return now.lastModifiedTime().equals(touched.lastModifiedTime())
          && !now.lastAccessTime().equals(touched.lastAccessTime());
    } catch (IOException e) {
      // The socket file was probably removed, in which case no program can connect to it.
      return false;
    }
  }

  private static BasicFileAttributes readFileAttributes(Path file) throws IOException {
    return Files.readAttributes(file, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
  }
}
