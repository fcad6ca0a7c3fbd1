package io.ssyncd.source.pound;

import io.ssyncd.node.Fields;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import org.jspecify.annotations.Nullable;

/**
 * Where a session is, as it is shown: by the positions and names of this host's Pound, or, if it
 * has no place there, by the numbers that the cluster keeps it by. The names are contracts with
 * scripts.
 */
public final class ShownPlace {
  private ShownPlace() {}

  /** The service of a session that has no place here. */
  public static Fields elsewhere(HttpKey key) {
    return service(
        key.listener(),
        key.service(),
        key.isLabelled() ? key.listener() - HttpKey.FIRST_LABEL : null,
        "",
        false);
  }

  /** The backend of a session that has no place here. */
  public static Fields elsewhere(HttpSession session) {
    return backend(session, 0, false);
  }

  /** Describes a service that exists in this host's Pound. */
  static Fields localService(long listener, long service, @Nullable Long port, String name) {
    return service(listener, service, port, name, /* here= */ true);
  }

  /** Describes a backend that exists in this host's Pound. */
  static Fields localBackend(HttpSession session, long port) {
    return backend(session, port, /* here= */ true);
  }

  /** A service; no port if that is not known, and no name if it has none. */
  public static Fields service(
      long listener, long service, @Nullable Long port, String name, boolean here) {
    return Fields.of(
        "listener",
        listener,
        "service",
        service,
        "port",
        port,
        "serviceName",
        name.isEmpty() ? null : name,
        "serviceHere",
        here);
  }

  /**
   * A backend.
   *
   * @param port 0 if it has none: a UNIX socket, a redirect
   */
  public static Fields backend(HttpSession session, long port, boolean here) {
    return Fields.of(
        "backend",
        session.backend(),
        "address",
        session.address().latin1(),
        "backendPort",
        port == 0 ? null : port,
        "backendHere",
        here);
  }
}
