package io.ssyncd.cli;

import io.ssyncd.cli.response.RecordView;

/**
 * Formats a session's listener, service and backend for operators. An unnamed service is shown by
 * its position, such as {@code #1}, and a backend by its address and port.
 */
public final class SessionLocationText {
  private static final String NOT_ON_THIS_HOST = " (not on this host)";

  private SessionLocationText() {}

  /** Returns the session's listener and service, such as {@code port 443, service web}. */
  public static String describeListenerAndService(RecordView session) {
    String listener =
        session.hasListenerPort()
            ? "port " + session.listenerPort()
            : "listener #" + session.listenerIndex();
    return listener
        + ", service "
        + serviceLabel(session)
        + (session.isServiceConfiguredLocally() ? "" : NOT_ON_THIS_HOST);
  }

  /**
   * Returns the name of the session's service, or its position such as {@code #1} if it has no
   * name.
   */
  public static String serviceLabel(RecordView session) {
    return session.hasServiceName() ? session.serviceName() : "#" + session.serviceIndex();
  }

  /**
   * Returns the record's destination as text. For a Pound session, this is the backend, such as
   * {@code 10.0.0.11:8080}. For an nftables map element, this is the element's value, such as a
   * firewall mark.
   */
  public static String backendLabel(RecordView session) {
    if (session.hasNftElementValue()) {
      return session.nftElementValue();
    }
    String address = TerminalEscaper.decodeByteStringAsUtf8(session.backendOrClientAddress());
    if (session.hasBackendPort()) {
      return (address.contains(":") ? "[" + address + "]" : address) + ":" + session.backendPort();
    }
    return address.isEmpty() ? "#" + session.backendIndex() : address;
  }

  /**
   * Returns the session's backend as text. Appends "(not on this host)" if the local Pound has the
   * session's service but lacks that backend.
   */
  public static String backendLabelWithAvailability(RecordView session) {
    return backendLabel(session)
        + (session.isServiceConfiguredLocally() && !session.isBackendConfiguredLocally()
            ? NOT_ON_THIS_HOST
            : "");
  }
}
