package io.ssyncd.source.pound;

import io.ssyncd.source.pound.FarmConfig.Backend;
import io.ssyncd.source.pound.FarmConfig.BackendKind;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * What a service of a listener is known by.
 *
 * @param listener position of its listener
 * @param port its listener's
 * @param address its listener's
 * @param service its position there
 * @param name as written; empty without one
 * @param disabled whether it is marked so
 * @param requests which requests it takes: the lines that say so
 * @param backends what each of its backends is known by
 */
record ServiceNames(
    int listener,
    int port,
    String address,
    int service,
    String name,
    boolean disabled,
    String requests,
    List<String> backends) {
  ServiceNames {
    backends = List.copyOf(backends);
  }

  /**
   * A text that stands for a service.
   *
   * @param yields whether it stands for another service if that has the same, and no name
   */
  record Text(String text, boolean yields) {
    static Text nonYielding(String text) {
      return new Text(text, /* yields= */ false);
    }
  }

  /** All of them together: what only services that nobody can tell apart have in common. */
  String all() {
    return address + "|" + name + "|" + requests;
  }

  /**
   * The texts that stand for this service, the best first: another service of the port may have the
   * same. Their hashes are in the records of every cluster, so none may ever be written otherwise.
   *
   * @param number of this service among those of its port whose {@link #all} is the same, from 1 on
   */
  List<Text> texts(int number) {
    List<Text> texts = new ArrayList<>();
    if (!name.isEmpty()) {
      texts.add(Text.nonYielding("name " + name));
    }
    texts.add(new Text("requests " + requests, !name.isEmpty()));
    texts.add(Text.nonYielding("all " + all()));
    texts.add(Text.nonYielding(number + " " + all()));
    return texts;
  }

  /**
   * What a backend is known by: address and port; a redirect by its line.
   *
   * @param line of a redirect
   */
  static String of(Backend backend, String line) {
    if (backend.kind() == BackendKind.REDIRECT) {
      return line + ":0";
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
