package io.ssyncd.daemon.control.socket;

import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlRequestDispatcher;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.StatusPart;
import java.io.IOException;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Owns the main control socket and the additional sockets for the groups in {@code control.viewers}
 * and {@code control.secrets}.
 */
public final class ControlSockets implements StatusPart, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ControlSockets.class);

  private final Path mainSocketPath;
  private final ControlRequestDispatcher requests;
  private final ControlSocket mainSocket;
  private final Map<ControlAccessRole, ControlSocket> roleSockets =
      new EnumMap<>(ControlAccessRole.class);
  private volatile Settings.Control control;

  /**
   * @throws IOException if a socket cannot be created
   */
  public ControlSockets(Settings.Control control, ControlRequestDispatcher requests)
      throws IOException {
    this.control = control;
    this.mainSocketPath = control.socket();
    this.requests = requests;
    this.mainSocket = new ControlSocket(mainSocketPath, control.mode(), control.group(), requests);
    try {
      initializeSocketForRole(ControlAccessRole.VIEWERS, control.viewers());
      initializeSocketForRole(ControlAccessRole.SECRETS, control.secrets());
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  private void initializeSocketForRole(ControlAccessRole role, Optional<String> unixGroup)
      throws IOException {
    if (unixGroup.isPresent()) {
      roleSockets.put(role, new ControlSocket(role, mainSocketPath, unixGroup.get(), requests));
    } else {
      try {
        ControlSocketFile.deleteStaleSocketFile(role.socketPath(mainSocketPath));
      } catch (IOException e) {
        // This optional socket is no longer configured, but a file left at its path could not be
        // deleted. Only log the error, because the daemon does not need the path.
        log.warn("{}", e.getMessage());
      }
    }
  }

  public void start() {
    mainSocket.start();
    roleSockets.values().forEach(ControlSocket::start);
  }

  /**
   * Applies reloaded permissions and Unix groups to the control sockets. The socket paths do not
   * change.
   *
   * @throws IOException if a socket cannot be updated; that socket keeps its previous settings
   */
  public synchronized void reconfigure(Settings.Control next) throws IOException {
    mainSocket.updatePermissions(next.mode(), next.group());
    control = next;
    reconfigureSocketForRole(ControlAccessRole.VIEWERS, next.viewers());
    reconfigureSocketForRole(ControlAccessRole.SECRETS, next.secrets());
  }

  private void reconfigureSocketForRole(ControlAccessRole role, Optional<String> group)
      throws IOException {
    ControlSocket socket = roleSockets.get(role);
    if (socket != null && group.isPresent()) {
      socket.updatePermissions(ControlSocket.GROUP_ACCESS_MODE, group);
    } else if (socket != null) {
      roleSockets.remove(role);
      socket.close();
    } else if (group.isPresent()) {
      ControlSocket added = new ControlSocket(role, mainSocketPath, group.get(), requests);
      roleSockets.put(role, added);
      added.start();
    }
  }

  @Override
  public List<Warning> warnings() {
    return control.warnings();
  }

  @Override
  public List<NodeStatus.QueueStatus> queues() {
    return List.of();
  }

  @Override
  public synchronized void close() {
    mainSocket.close();
    roleSockets.values().forEach(ControlSocket::close);
  }
}
