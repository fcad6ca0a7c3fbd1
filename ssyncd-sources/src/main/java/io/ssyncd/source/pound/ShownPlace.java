package io.ssyncd.source.pound;

import io.ssyncd.node.Fields;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import org.jspecify.annotations.Nullable;

/**
 * Builds the output fields that describe a session's location: its listener, service and backend.
 * The fields use the indexes and names of this host's Pound, or the replicated numbers if the local
 * Pound has no match. Scripts depend on the field names.
 *
 * <p>This type is internal. It stays public for compatibility, and new programs should not use it.
 */
public final class ShownPlace {
  private ShownPlace() {}

  /** Returns the service fields for a session whose service does not exist in this host's Pound. */
  public static Fields elsewhere(HttpKey key) {
    return service(
        key.listener(),
        key.service(),
        key.isLabelled() ? key.listener() - HttpKey.FIRST_LABEL : null,
        "",
        false);
  }

  /** Returns the backend fields for a session whose backend does not exist in this host's Pound. */
  public static Fields elsewhere(HttpSession session) {
    return backend(session, 0, false);
  }

  /** Describes a service that exists in this host's Pound. */
  static Fields describeLocalService(
      long listener, long service, @Nullable Long port, String name) {
    return service(listener, service, port, name, /* here= */ true);
  }

  /** Describes a backend that exists in this host's Pound. */
  static Fields describeLocalBackend(HttpSession session, long port) {
    return backend(session, port, /* here= */ true);
  }

  /**
   * Returns the output fields for a service. The port is null if it is unknown, and the name is
   * null if it is empty.
   */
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
   * Returns the output fields for a session's backend.
   *
   * @param port 0 if the backend has no port, as with a UNIX socket or a redirect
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
