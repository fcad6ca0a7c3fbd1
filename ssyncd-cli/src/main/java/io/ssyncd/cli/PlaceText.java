package io.ssyncd.cli;

import io.ssyncd.cli.response.RecordView;

/**
 * Where a session is, for people: services by their names, those without one by their position as
 * {@code #1}, backends by address and port.
 */
public final class PlaceText {
  private static final String NOT_HERE = " (not on this host)";

  private PlaceText() {}

  /** {@code port 443, service web}. */
  public static String of(RecordView session) {
    String listener =
        session.hasPort() ? "port " + session.port() : "listener #" + session.listener();
    return listener + ", service " + service(session) + (isHere(session) ? "" : NOT_HERE);
  }

  /** {@code web}. */
  public static String service(RecordView session) {
    return session.hasServiceName() ? session.serviceName() : "#" + session.service();
  }

  /** {@code 10.0.0.11:8080}, or the mark that stands for it. */
  public static String backend(RecordView session) {
    if (session.hasData()) {
      return session.data();
    }
    String address = Foreign.letters(session.address());
    if (session.hasBackendPort()) {
      return (address.contains(":") ? "[" + address + "]" : address) + ":" + session.backendPort();
    }
    return address.isEmpty() ? "#" + session.backend() : address;
  }

  /** The same, and whether this host has it, if it has the service. */
  public static String backendOfService(RecordView session) {
    return backend(session) + (isHere(session) && !session.backendHere() ? NOT_HERE : "");
  }

  /** Whether this host has its service. */
  public static boolean isHere(RecordView session) {
    return session.serviceHere();
  }
}
