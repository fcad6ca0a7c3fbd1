package io.ssyncd.daemon.control.socket;

import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.log.io.ErrorText;
import java.io.IOException;
import java.net.BindException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates the control socket file, sets its group and permissions, and removes a stale socket. */
final class ControlSocketFile {
  /**
   * The mask {@code S_IFMT}, which selects the file type bits of a file's mode; see inode(7). For a
   * socket, those bits equal {@code S_IFSOCK}.
   */
  private static final int FILE_TYPE = 0170000;

  private static final int SOCKET = 0140000;
  private static final int GROUP_EXECUTE = 0010;
  private static final int OTHERS_EXECUTE = 0001;

  private static final Logger log = LoggerFactory.getLogger(ControlSocketFile.class);

  private ControlSocketFile() {}

  /**
   * Creates the control socket and starts listening. Replaces a stale socket and creates a missing
   * directory. A directory created for the main socket (role {@code GROUP}) gets the same Unix
   * group as the socket.
   *
   * @param role the access level that the socket grants
   * @param mode the socket's permissions
   * @param group the Unix group that owns the socket, or empty for the daemon's group
   * @throws IOException if the path is not a socket, or a running daemon uses the path
   */
  static ServerSocketChannel listen(
      ControlAccessRole role, Path path, Set<PosixFilePermission> mode, Optional<String> group)
      throws IOException {
    createSocketDirectoryIfMissing(
        path, role == ControlAccessRole.GROUP ? group : Optional.empty());
    requireDirectoryNotWorldWritable(path);
    if (role != ControlAccessRole.GROUP) {
      letAllUsersEnterSocketDirectory(path, role);
    }
    deleteStaleSocketFile(path);
    ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    try {
      server.bind(UnixDomainSocketAddress.of(path), ControlSocket.MAX_CONNECTIONS);
      applyPermissions(role, path, mode, group);
      return server;
    } catch (IOException e) {
      server.close();
      Files.deleteIfExists(path);
      throw new IOException(
          "cannot create the control socket " + path + ": " + ErrorText.describe(e), e);
    }
  }

  /**
   * Sets the socket's group and permissions. Existing connections stay open.
   *
   * @throws IOException if the group does not exist, in which case nothing is changed
   */
  static void applyPermissions(
      ControlAccessRole role, Path path, Set<PosixFilePermission> mode, Optional<String> group)
      throws IOException {
    GroupPrincipal its = lookUpGroup(group);
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rw-------"));
    setGroup(path, its);
    Files.setPosixFilePermissions(path, mode);
    if (group.isPresent()) {
      warnIfGroupCannotEnterParentDirectories(path, role);
    }
  }

  private static GroupPrincipal lookUpGroup(Optional<String> name) throws IOException {
    if (name.isEmpty()) {
      return Files.readAttributes(Path.of("/proc/self"), PosixFileAttributes.class).group();
    }
    try {
      return FileSystems.getDefault()
          .getUserPrincipalLookupService()
          .lookupPrincipalByGroupName(name.get());
    } catch (UserPrincipalNotFoundException e) {
      throw new IOException("the group " + name.get() + " does not exist on this host", e);
    }
  }

  /**
   * Rejects a world-writable directory, because any user could replace the socket in such a
   * directory.
   */
  private static void requireDirectoryNotWorldWritable(Path socket) throws IOException {
    Path directory = socket.getParent();
    if (directory != null
        && Files.getPosixFilePermissions(directory).contains(PosixFilePermission.OTHERS_WRITE)) {
      throw new IOException(
          "the control socket "
              + socket
              + " is unsafe, because every user can write to "
              + directory
              + "; put the socket in another directory");
    }
  }

  private static void createSocketDirectoryIfMissing(Path socket, Optional<String> group)
      throws IOException {
    Path directory = socket.getParent();
    if (directory == null || Files.isDirectory(directory)) {
      return;
    }
    try {
      if (directory.getParent() != null) {
        Files.createDirectories(directory.getParent());
      }
      Files.createDirectory(
          directory,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwxr-x---")));
      if (group.isPresent()) {
        setGroup(directory, lookUpGroup(group));
      }
    } catch (IOException e) {
      throw new IOException(
          "cannot create the directory of the control socket: " + ErrorText.describe(e), e);
    }
  }

  /**
   * Lets all users enter the socket's directory (o+x), if the daemon owns the directory. The
   * directory holds sockets for several Unix groups but can belong to only one group, so group
   * permissions are not enough. Each socket's own mode still restricts access.
   */
  private static void letAllUsersEnterSocketDirectory(Path socket, ControlAccessRole role)
      throws IOException {
    Path directory = Objects.requireNonNull(socket.getParent());
    if (Files.getPosixFilePermissions(directory).contains(PosixFilePermission.OTHERS_EXECUTE)) {
      return;
    }
    if (!Files.getOwner(directory).equals(Files.getOwner(Path.of("/proc/self")))) {
      // The daemon does not own the socket's directory, so leave its permissions unchanged. If the
      // socket's Unix group cannot enter the directory, warnIfGroupCannotEnterParentDirectories
      // logs a warning later.
      return;
    }
    int mode = (int) Files.getAttribute(directory, "unix:mode") & ~FILE_TYPE;
    Files.setAttribute(directory, "unix:mode", mode | OTHERS_EXECUTE);
    log.info(
        "Set mode o+x on {}, so that the group named in the setting {} can reach its control"
            + " socket.",
        directory,
        role.configKey());
  }

  /**
   * Logs a warning for each ancestor directory that the socket's group may not enter. The operator
   * must fix those permissions.
   */
  private static void warnIfGroupCannotEnterParentDirectories(Path socket, ControlAccessRole role)
      throws IOException {
    Object group = Files.getAttribute(socket, "unix:gid");
    for (Path on = socket.getParent(); on != null; on = on.getParent()) {
      boolean its = Files.getAttribute(on, "unix:gid").equals(group);
      int searchBits = its ? GROUP_EXECUTE | OTHERS_EXECUTE : OTHERS_EXECUTE;
      if (((int) Files.getAttribute(on, "unix:mode") & searchBits) == 0) {
        log.warn(
            "The group named in the setting {} cannot reach its control socket, because the group"
                + " may not enter the directory {}. Run: chmod o+x {}",
            role.configKey(),
            on,
            on);
      }
    }
  }

  private static void setGroup(Path file, GroupPrincipal group) throws IOException {
    Files.getFileAttributeView(file, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
        .setGroup(group);
  }

  /**
   * Deletes a socket that a crashed daemon left at the path.
   *
   * @throws IOException if the path is not a socket or is still in use
   */
  static void deleteStaleSocketFile(Path path) throws IOException {
    if (!Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
      throw new IOException("the control socket path " + path + " is a directory");
    }
    int mode = (int) Files.getAttribute(path, "unix:mode", LinkOption.NOFOLLOW_LINKS);
    if ((mode & FILE_TYPE) != SOCKET) {
      throw new IOException(
          "the control socket path "
              + path
              + " exists and is not a socket; remove the file or choose another path");
    }
    if (SocketProbe.isAnyProcessListening(path)) {
      throw new BindException(
          "the control socket " + path + " is in use by another running daemon");
    }
    log.info("Replacing the stale control socket {}, which an earlier daemon left behind.", path);
    Files.delete(path);
  }
}
