package io.ssyncd.daemon.legacy;

import io.ssyncd.daemon.control.socket.SocketProbe;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;

/**
 * The listening socket for the legacy tool, which expects it in the world-writable directory {@code
 * /tmp}.
 *
 * <p>The socket is created with mode 0600 in a private directory, so other users can never connect.
 * It is then hard-linked to its final path. Linking fails if anything exists at that path, so
 * ssyncd never replaces another user's file or follows a symbolic link.
 *
 * @param inode the socket's inode number, used to detect that the file was replaced
 */
record LegacySocketFile(ServerSocketChannel channel, Path path, Object inode) {
  private static final int FILE_TYPE = 0170000;
  private static final int SOCKET = 0140000;
  private static final int STICKY = 01000;
  private static final int OTHERS_WRITE = 0002;
  private static final int BACKLOG = 16;

  /**
   * Creates the socket and starts listening.
   *
   * @throws IOException if the path is occupied or its directory is unsafe
   */
  static LegacySocketFile listen(Path path) throws IOException {
    Path directory = path.toAbsolutePath().getParent();
    if (directory == null) {
      throw new IOException(path + " is not a valid path for a socket");
    }
    requireStickyBitIfWorldWritable(directory);
    Path privateDirectory =
        Files.createTempDirectory(
            directory,
            ".ssyncd-",
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    Path privateSocket = privateDirectory.resolve("s");
    ServerSocketChannel channel = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    try {
      channel.bind(UnixDomainSocketAddress.of(privateSocket), BACKLOG);
      Files.setPosixFilePermissions(privateSocket, PosixFilePermissions.fromString("rw-------"));
      deleteStaleSocket(path, readFileAttribute(privateSocket, "unix:uid"));
      Files.createLink(path, privateSocket);
      return new LegacySocketFile(channel, path, readFileAttribute(privateSocket, "unix:ino"));
    } catch (FileAlreadyExistsException e) {
      channel.close();
      throw new IOException(
          path + " already exists and does not belong to this daemon, so it was not replaced", e);
    } catch (IOException | RuntimeException e) {
      channel.close();
      throw e;
    } finally {
      Files.deleteIfExists(privateSocket);
      Files.deleteIfExists(privateDirectory);
    }
  }

  /**
   * Rejects a world-writable directory without the sticky bit, because any user could replace the
   * socket in such a directory.
   */
  private static void requireStickyBitIfWorldWritable(Path directory) throws IOException {
    int mode = (int) Files.getAttribute(directory, "unix:mode");
    if ((mode & OTHERS_WRITE) != 0 && (mode & STICKY) == 0) {
      throw new IOException(
          "every user can replace files in "
              + directory
              + ", because that directory has no sticky bit");
    }
  }

  /**
   * Deletes a stale socket that belongs to the given user.
   *
   * @throws IOException if the path is in use or holds any other file
   */
  private static void deleteStaleSocket(Path path, Object ownerUid) throws IOException {
    if (!Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    int mode = (int) readFileAttribute(path, "unix:mode");
    if ((mode & FILE_TYPE) != SOCKET || !ownerUid.equals(readFileAttribute(path, "unix:uid"))) {
      throw new IOException(
          path + " is not a socket owned by this daemon's user, so it was not replaced");
    }
    if (SocketProbe.isAnyProcessListening(path)) {
      throw new IOException(path + " is in use by another running daemon, possibly the C++ ssyncd");
    }
    Files.delete(path);
  }

  private static Object readFileAttribute(Path file, String name) throws IOException {
    return Files.getAttribute(file, name, LinkOption.NOFOLLOW_LINKS);
  }

  boolean pathStillRefersToThisSocket() {
    try {
      return inode.equals(readFileAttribute(path, "unix:ino"));
    } catch (IOException e) {
      return false;
    }
  }

  /** Closes the channel, and deletes the file unless the file has been replaced. */
  void close() throws IOException {
    channel.close();
    if (pathStillRefersToThisSocket()) {
      Files.deleteIfExists(path);
    }
  }
}
