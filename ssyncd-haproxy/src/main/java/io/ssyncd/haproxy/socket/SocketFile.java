package io.ssyncd.haproxy.socket;

import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.UserPrincipal;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The file of the cluster socket. It never admits a user that HAProxy's own socket would not. */
final class SocketFile {
  private static final int FILE_TYPE = 0170000;
  private static final int SOCKET = 0140000;
  private static final Set<PosixFilePermission> PRIVATE = OwnFiles.permissionsOf(0600);
  private static final Set<PosixFilePermission> GROUP = OwnFiles.permissionsOf(0070);
  private static final Logger log = LoggerFactory.getLogger(SocketFile.class);

  /** The attributes that decide who may connect. */
  private record Access(UserPrincipal owner, GroupPrincipal group, Set<PosixFilePermission> mode) {}

  final Path path;

  private @Nullable Object fileKey;
  private @Nullable Access copied;

  SocketFile(Path path) {
    this.path = path;
  }

  /** Creates the socket for the daemon's user alone, and replaces only a stale one. */
  ServerSocketChannel listen(int backlog) throws IOException {
    Path directory = Objects.requireNonNull(path.getParent());
    Files.createDirectories(directory);
    if (Files.getPosixFilePermissions(directory).contains(PosixFilePermission.OTHERS_WRITE)) {
      throw new IOException("every user can write to " + directory);
    }
    if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
      int mode = (int) Files.getAttribute(path, "unix:mode", LinkOption.NOFOLLOW_LINKS);
      if ((mode & FILE_TYPE) != SOCKET
          || Connector.system().isListening(UnixDomainSocketAddress.of(path))) {
        throw new IOException("another file or process has that path");
      }
      Files.delete(path);
    }
    ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    try {
      server.bind(UnixDomainSocketAddress.of(path), backlog).configureBlocking(false);
      view().setPermissions(PRIVATE);
      // The umask may have admitted anyone until now.
      for (SocketChannel early = server.accept(); early != null; early = server.accept()) {
        early.close();
      }
      fileKey = view().readAttributes().fileKey();
      copied = null;
      return server;
    } catch (IOException e) {
      server.close();
      throw e;
    }
  }

  private PosixFileAttributeView view() {
    return Files.getFileAttributeView(path, PosixFileAttributeView.class);
  }

  /** Returns whether the path still leads to the socket that {@link #listen} has created. */
  boolean isOwn() {
    try {
      return view().readAttributes().fileKey().equals(fileKey);
    } catch (IOException gone) {
      return false;
    }
  }

  /** Gives the socket the owner, group and mode of another file, as far as the daemon may. */
  void copyAccessOf(Path model) throws IOException {
    PosixFileAttributes its = Files.readAttributes(model, PosixFileAttributes.class);
    Access wanted = new Access(its.owner(), its.group(), its.permissions());
    if (wanted.equals(copied)) {
      return;
    }
    copied = wanted;
    Set<PosixFilePermission> mode = new HashSet<>(wanted.mode());
    // Only the owner may change the mode without CAP_FOWNER, which the daemon's unit withholds.
    view().setOwner(Files.getOwner(Path.of("/proc/self")));
    view().setPermissions(PRIVATE);
    try {
      view().setGroup(wanted.group());
    } catch (IOException e) {
      log.warn("The group {} cannot use {}: {}", wanted.group().getName(), path, e.getMessage());
      mode.removeAll(GROUP);
    }
    view().setPermissions(mode);
    try {
      view().setOwner(wanted.owner());
    } catch (IOException e) {
      log.info("{} stays with the daemon's user, who may not give it away.", path);
    }
  }

  void delete() throws IOException {
    if (isOwn()) {
      Files.delete(path);
    }
  }
}
