package io.ssyncd.daemon.control;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.StatusPart;
import io.ssyncd.node.Warning;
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

  private final Path place;
  private final Requests requests;
  private final ControlSocket first;
  private final Map<Role, ControlSocket> others = new EnumMap<>(Role.class);
  private volatile Settings.Control control;

  /**
   * Opens all configured control sockets.
   *
   * @throws IOException if a socket cannot be created
   */
  public ControlSockets(Settings.Control control, Requests requests) throws IOException {
    this.control = control;
    this.place = control.socket();
    this.requests = requests;
    this.first = new ControlSocket(place, control.mode(), control.group(), requests);
    try {
      open(Role.VIEWERS, control.viewers());
      open(Role.SECRETS, control.secrets());
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  private void open(Role role, Optional<String> group) throws IOException {
    if (group.isPresent()) {
      others.put(role, new ControlSocket(role, place, group.get(), requests));
    } else {
      try {
        SocketFile.removeStale(role.socket(place));
      } catch (IOException e) {
        log.warn(
            "{}",
            e
                .getMessage()); // A warning is enough, because the daemon does not use this socket
                                // path.
      }
    }
  }

  /** Starts accepting connections on all sockets. */
  public void start() {
    first.start();
    others.values().forEach(ControlSocket::start);
  }

  /**
   * Applies new permissions and groups. The socket paths do not change.
   *
   * @throws IOException if a socket cannot be updated; that socket keeps its previous settings
   */
  public synchronized void exchange(Settings.Control next) throws IOException {
    first.admit(next.mode(), next.group());
    control = next;
    exchange(Role.VIEWERS, next.viewers());
    exchange(Role.SECRETS, next.secrets());
  }

  private void exchange(Role role, Optional<String> group) throws IOException {
    ControlSocket socket = others.get(role);
    if (socket != null && group.isPresent()) {
      socket.admit(ControlSocket.GROUPS, group);
    } else if (socket != null) {
      others.remove(role);
      socket.close();
    } else if (group.isPresent()) {
      ControlSocket added = new ControlSocket(role, place, group.get(), requests);
      others.put(role, added);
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
    first.close();
    others.values().forEach(ControlSocket::close);
  }
}
