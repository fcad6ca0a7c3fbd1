package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.Farm.Backend;
import io.ssyncd.pound.standin.Farm.Service;
import io.ssyncd.pound.standin.SessionType;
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
    /** No Pound is restarted, and the file is not rewritten. */
    UNTOUCHED,
    NOBODY,
    STANDBYS,
    LEADER,
    ALL;

    /** Returns whether the leader's Pound is restarted. */
    public boolean leader() {
      return this == LEADER || this == ALL;
    }

    /** Returns whether the standbys' Pounds are restarted. */
    public boolean standbys() {
      return this == STANDBYS || this == ALL;
    }
  }

  private static final int TTL_SECONDS = 1200;
  private static final int BACKENDS = 3;
  private static final int FIRST_BACKEND_PORT = 8000;

  private static final int FIRST_BACKEND_HOST = 11;

  /**
   * First host number for the backends of a global service. Pound reports their sessions as backend
   * 0 of the first service, so only a different address distinguishes them.
   */
  private static final int OTHER_HOST = 21;

  private static final int OF_ANOTHER_SERVICE = 60;
  private static final int OF_A_GLOBAL_SERVICE = 70;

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
   * @param backend the backend's {@linkplain #name address and port}
   */
  public boolean keeps(String path, String backend) {
    return after.listeners().stream()
        .flatMap(listener -> listener.services().stream())
        .filter(now -> now.path().equals(path))
        .flatMap(now -> now.backends().stream())
        .anyMatch(now -> name(now).equals(backend));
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
  public static String name(Backend backend) {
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
      add("changed-not-restarted", services, this::withServiceFirst, Restarted.NOBODY);
      add("service-first", services, this::withServiceFirst, Restarted.STANDBYS);
      add("services-swapped", services, Cases::reversed, Restarted.STANDBYS);
      add("unnamed-swapped", unnamed(services), Cases::reversed, Restarted.STANDBYS);
      add("backend-first", services, all -> each(all, this::withBackendFirst), Restarted.STANDBYS);
      add("backend-out", services, all -> each(all, Cases::withoutFirst), Restarted.STANDBYS);
      add("shared-address", services(0), all -> each(all, Cases::reversed), Restarted.STANDBYS);
      add("leader-restarted", services, this::withBothFirst, Restarted.LEADER);
      add("all-restarted", services, this::withBothFirst, Restarted.ALL);
      List<Service> global =
          List.of(service("everything", SessionType.COOKIE, OF_A_GLOBAL_SERVICE, OTHER_HOST, 1));
      add("global-service", services, global, this::withServiceFirst, Restarted.STANDBYS);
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
     * @param apart 1 gives each backend its own address; 0 makes backends differ only by port
     */
    private List<Service> services(int apart) {
      return List.of(
          service("cookie", SessionType.COOKIE, 0, apart),
          service("url", SessionType.URL, 10, apart),
          service("address", SessionType.IP, 20, apart),
          service("header", SessionType.HEADER, 30, apart),
          service("basic", SessionType.BASIC, 40, apart));
    }

    private Service service(String name, SessionType type, int ports, int apart) {
      return service(name, type, ports, FIRST_BACKEND_HOST, apart);
    }

    private Service service(String name, SessionType type, int ports, int host, int apart) {
      List<Backend> backends = new ArrayList<>();
      for (int b = 0; b < BACKENDS; b++) {
        backends.add(backend(host + b * apart, ports + b));
      }
      String id = type.needsId() ? "client" : "";
      return new Service(name, type, id, TTL_SECONDS, backends, null, "/" + name + "/");
    }

    private Backend backend(int host, int port) {
      return Backend.of(network + host, FIRST_BACKEND_PORT + port);
    }

    private List<Service> withServiceFirst(List<Service> services) {
      List<Service> more = new ArrayList<>(services);
      more.add(0, service("api", SessionType.HEADER, OF_ANOTHER_SERVICE, 1));
      return more;
    }

    private List<Service> withBothFirst(List<Service> services) {
      return withServiceFirst(each(services, this::withBackendFirst));
    }

    private List<Backend> withBackendFirst(List<Backend> backends) {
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

    private static List<Service> each(List<Service> all, UnaryOperator<List<Backend>> change) {
      return all.stream().map(one -> with(one, one.name(), change.apply(one.backends()))).toList();
    }

    private static List<Service> unnamed(List<Service> all) {
      return all.stream().map(one -> with(one, "", one.backends())).toList();
    }

    private static Service with(Service one, String name, List<Backend> backends) {
      return new Service(
          name, one.type(), one.id(), one.ttlSeconds(), backends, one.emergency(), one.path());
    }
  }
}
