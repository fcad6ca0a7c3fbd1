package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.Farm.Backend;
import io.ssyncd.pound.standin.Farm.Service;
import io.ssyncd.pound.standin.SimulatorSessionType;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A test case in which an operator edits a farm's pound.cfg. Afterwards every client must still
 * reach its previous backend, if that backend still exists.
 *
 * @param name the name of the test case and its farm
 * @param before the initial configuration of all balancers
 * @param after the edited configuration
 * @param restarted which Pounds are restarted once all balancers have the edited file
 */
public record FarmChange(String name, Farm before, Farm after, Restarted restarted) {
  /** Selects which Pounds are restarted with the edited pound.cfg before the failover. */
  public enum Restarted {
    /** No Pound is restarted, and pound.cfg is not rewritten. */
    UNTOUCHED,
    NOBODY,
    STANDBYS,
    LEADER,
    ALL;

    /** Returns whether the leader's Pound is restarted. */
    public boolean includesLeader() {
      return this == LEADER || this == ALL;
    }

    /** Returns whether the standbys' Pounds are restarted. */
    public boolean includesStandbys() {
      return this == STANDBYS || this == ALL;
    }
  }

  private static final int TTL_SECONDS = 1200;
  private static final int BACKENDS = 3;
  private static final int FIRST_BACKEND_PORT = 8000;

  private static final int FIRST_BACKEND_HOST = 11;

  /**
   * The last IP address component of the first backend of a global service (a Pound service outside
   * any listener). These backends need their own addresses, because Pound reports their sessions
   * with the indexes of the first ordinary service's backend 0.
   */
  private static final int GLOBAL_SERVICE_FIRST_HOST = 21;

  private static final int ADDED_SERVICE_PORT_OFFSET = 60;
  private static final int GLOBAL_SERVICE_PORT_OFFSET = 70;

  /**
   * Returns all test cases. Each farm has one listener, with a service for each session type under
   * test.
   *
   * @param address the address on which Pound listens
   * @param firstPort the first farm's port; later farms use consecutive ports
   * @param backends the prefix of the backend addresses, such as {@code 10.213.0.}
   */
  public static List<FarmChange> all(String address, int firstPort, String backends) {
    return new Cases(address, firstPort, backends).all;
  }

  /**
   * Returns whether the backend still exists after the change, so that its clients must still reach
   * it.
   *
   * @param path the service's URL path
   * @param backend the backend's {@linkplain #backendName address and port}
   */
  public boolean keepsBackend(String path, String backend) {
    return after.listeners().stream()
        .flatMap(listener -> listener.services().stream())
        .filter(now -> now.path().equals(path))
        .flatMap(now -> now.backends().stream())
        .anyMatch(now -> backendName(now).equals(backend));
  }

  /** Returns the backends of all of the farm's services, including global services. */
  public static Set<Backend> backends(Farm farm) {
    return Stream.concat(
            farm.listeners().stream().flatMap(listener -> listener.services().stream()),
            farm.globals().stream())
        .flatMap(service -> service.backends().stream())
        .collect(Collectors.toSet());
  }

  /**
   * Returns a backend's {@code address:port}, which its test server also sends as the response
   * body.
   */
  public static String backendName(Backend backend) {
    return backend.content() + ":" + backend.port();
  }

  private static final class Cases {
    private final String address;
    private final int firstPort;
    private final String network;
    private final List<FarmChange> all = new ArrayList<>();

    Cases(String address, int firstPort, String network) {
      this.address = address;
      this.firstPort = firstPort;
      this.network = network;
      List<Service> services = services(1);
      add("nothing-changed", services, all -> all, Restarted.UNTOUCHED);
      add("touched", services, all -> all, Restarted.NOBODY);
      add("changed-not-restarted", services, this::prependService, Restarted.NOBODY);
      add("service-first", services, this::prependService, Restarted.STANDBYS);
      add("services-swapped", services, Cases::reversed, Restarted.STANDBYS);
      add("unnamed-swapped", withoutNames(services), Cases::reversed, Restarted.STANDBYS);
      add(
          "backend-first",
          services,
          all -> mapBackends(all, this::prependBackend),
          Restarted.STANDBYS);
      add(
          "backend-out",
          services,
          all -> mapBackends(all, Cases::withoutFirst),
          Restarted.STANDBYS);
      add(
          "shared-address",
          services(0),
          all -> mapBackends(all, Cases::reversed),
          Restarted.STANDBYS);
      add("leader-restarted", services, this::prependServiceAndBackend, Restarted.LEADER);
      add("all-restarted", services, this::prependServiceAndBackend, Restarted.ALL);
      List<Service> global =
          List.of(
              service(
                  "everything",
                  SimulatorSessionType.COOKIE,
                  GLOBAL_SERVICE_PORT_OFFSET,
                  GLOBAL_SERVICE_FIRST_HOST,
                  1));
      add("global-service", services, global, this::prependService, Restarted.STANDBYS);
    }

    private void add(
        String name,
        List<Service> before,
        UnaryOperator<List<Service>> change,
        Restarted restarted) {
      add(name, before, List.of(), change, restarted);
    }

    private void add(
        String name,
        List<Service> before,
        List<Service> globals,
        UnaryOperator<List<Service>> change,
        Restarted restarted) {
      all.add(
          new FarmChange(
              name,
              farm(name, before, globals),
              farm(name, change.apply(before), globals),
              restarted));
    }

    private Farm farm(String name, List<Service> services, List<Service> globals) {
      int port = firstPort + all.size();
      return new Farm(name, List.of(new Farm.Listener(address, port, services)), globals);
    }

    /**
     * Returns one service for each session type under test.
     *
     * @param addressStep 1 gives each backend its own address; 0 makes backends differ only by port
     */
    private List<Service> services(int addressStep) {
      return List.of(
          service("cookie", SimulatorSessionType.COOKIE, 0, addressStep),
          service("url", SimulatorSessionType.URL, 10, addressStep),
          service("address", SimulatorSessionType.IP, 20, addressStep),
          service("header", SimulatorSessionType.HEADER, 30, addressStep),
          service("basic", SimulatorSessionType.BASIC, 40, addressStep));
    }

    private Service service(String name, SimulatorSessionType type, int ports, int addressStep) {
      return service(name, type, ports, FIRST_BACKEND_HOST, addressStep);
    }

    private Service service(
        String name, SimulatorSessionType type, int ports, int host, int addressStep) {
      List<Backend> backends = new ArrayList<>();
      for (int b = 0; b < BACKENDS; b++) {
        backends.add(backend(host + b * addressStep, ports + b));
      }
      String id = type.needsId() ? "client" : "";
      return new Service(name, type, id, TTL_SECONDS, backends, null, "/" + name + "/");
    }

    private Backend backend(int host, int port) {
      return Backend.of(network + host, FIRST_BACKEND_PORT + port);
    }

    private List<Service> prependService(List<Service> services) {
      List<Service> more = new ArrayList<>(services);
      more.add(0, service("api", SimulatorSessionType.HEADER, ADDED_SERVICE_PORT_OFFSET, 1));
      return more;
    }

    private List<Service> prependServiceAndBackend(List<Service> services) {
      return prependService(mapBackends(services, this::prependBackend));
    }

    private List<Backend> prependBackend(List<Backend> backends) {
      List<Backend> more = new ArrayList<>(backends);
      int port = backends.get(0).port() - FIRST_BACKEND_PORT + BACKENDS;
      more.add(0, backend(FIRST_BACKEND_HOST + BACKENDS, port));
      return more;
    }

    private static List<Backend> withoutFirst(List<Backend> backends) {
      return backends.subList(1, backends.size());
    }

    private static <T> List<T> reversed(List<T> some) {
      List<T> all = new ArrayList<>(some);
      Collections.reverse(all);
      return all;
    }

    private static List<Service> mapBackends(
        List<Service> all, UnaryOperator<List<Backend>> change) {
      return all.stream()
          .map(one -> copyService(one, one.name(), change.apply(one.backends())))
          .toList();
    }

    private static List<Service> withoutNames(List<Service> all) {
      return all.stream().map(one -> copyService(one, "", one.backends())).toList();
    }

    private static Service copyService(Service one, String name, List<Backend> backends) {
      return new Service(
          name, one.type(), one.id(), one.ttlSeconds(), backends, one.emergency(), one.path());
    }
  }
}
