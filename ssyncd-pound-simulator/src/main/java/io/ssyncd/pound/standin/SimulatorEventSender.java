package io.ssyncd.pound.standin;

/**
 * Sends the session events (add, update, delete) of a simulated Pound service. Implemented by
 * {@link SimulatorSessionEventStream}.
 */
interface SimulatorEventSender {
  int ADD = 2;
  int DELETE = 3;
  int UPDATE = 4;

  /**
   * Sends one event frame to the subscribed client, if there is one. Blocks while the client is not
   * reading.
   *
   * @param action {@link #ADD}, {@link #DELETE} or {@link #UPDATE}
   * @param lastAccess Unix seconds; only the low 32 bits are sent
   */
  void sendEvent(
      int action,
      int listener,
      int service,
      int backend,
      byte[] key,
      String backendAddress,
      long lastAccess);
}
