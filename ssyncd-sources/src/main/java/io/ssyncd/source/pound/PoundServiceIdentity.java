package io.ssyncd.source.pound;

import io.ssyncd.source.pound.FarmConfig.Backend;
import io.ssyncd.source.pound.FarmConfig.BackendKind;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * The properties that identify a Pound service across hosts.
 *
 * @param listener the index of the service's listener
 * @param port the listener's port
 * @param address the listener's address
 * @param service the index of the service within its listener
 * @param name the name in pound.cfg, or empty if it has none
 * @param disabled whether pound.cfg marks the service as disabled
 * @param requests the configuration lines that select the service's requests
 * @param backends the identity of each backend
 */
record PoundServiceIdentity(
    int listener,
    int port,
    String address,
    int service,
    String name,
    boolean disabled,
    String requests,
    List<String> backends) {
  PoundServiceIdentity {
    backends = List.copyOf(backends);
  }

  /**
   * One of several strings that can identify a service. Its hash can serve as the service's stable
   * ID, which survives reordering of pound.cfg.
   *
   * @param unnamedServiceTakesPrecedence whether an unnamed service gets the ID if it produces the
   *     same string. True for a named service's fallback string, which contains only its request
   *     matching rules.
   */
  record StableIdCandidate(String text, boolean unnamedServiceTakesPrecedence) {
    static StableIdCandidate withDefaultPrecedence(String text) {
      return new StableIdCandidate(text, /* unnamedServiceTakesPrecedence= */ false);
    }
  }

  /**
   * Returns the listener's address, the service's name and its request matching rules as one
   * string. Two services have the same string only if all three are equal.
   */
  String toIdentityString() {
    return address + "|" + name + "|" + requests;
  }

  /**
   * Returns the strings that can identify this service, in order of preference. A string is not
   * necessarily unique among the services on one port. The format of the strings must never change,
   * because replicated records contain their hashes.
   *
   * @param ordinalAmongIdenticalServices distinguishes services on one port that have the same
   *     {@link #toIdentityString}: 1 for the first such service, 2 for the second, and so on
   */
  List<StableIdCandidate> stableIdCandidates(int ordinalAmongIdenticalServices) {
    List<StableIdCandidate> texts = new ArrayList<>();
    if (!name.isEmpty()) {
      texts.add(StableIdCandidate.withDefaultPrecedence("name " + name));
    }
    texts.add(new StableIdCandidate("requests " + requests, !name.isEmpty()));
    texts.add(StableIdCandidate.withDefaultPrecedence("all " + toIdentityString()));
    texts.add(
        StableIdCandidate.withDefaultPrecedence(
            ordinalAmongIdenticalServices + " " + toIdentityString()));
    return texts;
  }

  /**
   * Returns the string that identifies a backend: its address and port, or the configuration line
   * for a redirect.
   *
   * @param redirectConfigLine the configuration line, used only for a redirect
   */
  static String backendIdentity(Backend backend, String redirectConfigLine) {
    if (backend.kind() == BackendKind.REDIRECT) {
      return redirectConfigLine + ":0";
    }
    String address =
        BackendAddress.parse(backend.address())
            .map(InetAddress::getHostAddress)
            .orElse(
                backend.kind() == BackendKind.NAMED
                    ? backend.address().toLowerCase(Locale.ROOT)
                    : backend.address());
    return address + ":" + backend.port();
  }
}
