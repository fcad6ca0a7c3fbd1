package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.net.Introductions;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles join requests in pair mode. The first host that asks to join a single-member cluster is
 * added automatically. That is recorded on disk, so only an operator can add later hosts, even if
 * the first one is removed. A host whose address already belongs to a member receives the data that
 * it needs to rejoin.
 *
 * <p>If this member listens on a wildcard address, its entry in the member list changes to the
 * local address at which the request arrived. Thread-safe.
 */
final class FirstComer implements Introductions {
  private static final Logger log = LoggerFactory.getLogger(FirstComer.class);
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,62}");
  private static final Pattern ADDRESS =
      Pattern.compile("[0-9.]{7,15}|[0-9A-Fa-f:]*:[0-9A-Fa-f:.]*(%[A-Za-z0-9._-]+)?");
  private static final int MAX_STEM = 58;

  private final LogConfig config;
  private final Membership membership;
  private final Function<RosterChange, CompletableFuture<Void>> change;
  private final SmallFile first;
  private boolean busy;

  /**
   * @param change proposes a membership change, and completes when it is committed
   */
  FirstComer(
      LogConfig config,
      Membership membership,
      Function<RosterChange, CompletableFuture<Void>> change) {
    this.config = config;
    this.membership = membership;
    this.change = change;
    this.first = file(config);
  }

  /** Returns the file that stores the name of the automatically added host. */
  static SmallFile file(LogConfig config) {
    return new SmallFile(config.directory(), "first-comer", 255);
  }

  @Override
  public CompletableFuture<byte[]> introduced(String name, InetSocketAddress at, byte[] request) {
    return CompletableFuture.completedFuture(
        answer(Introduction.decode(request), at.getAddress()).encode());
  }

  private synchronized Introduced answer(Introduction who, InetAddress at) {
    if (!ADDRESS.matcher(who.address().host()).matches() || isAnywhere(who.address())) {
      // Reject host names, which every member would have to resolve, and wildcard addresses, at
      // which each member would reach itself.
      throw new IllegalArgumentException("the join request does not contain a usable address");
    }
    SortedMap<String, MemberAddress> members = membership.roster().members();
    String wish = NAME.matcher(who.name()).matches() ? who.name() : "node";
    if (who.cluster().isPresent() && !who.cluster().get().equals(config.cluster())) {
      return of(
          Introduced.Code.OTHER_CLUSTER,
          wish,
          config.member()
              + " belongs to cluster "
              + config.cluster()
              + ", not "
              + who.cluster().get());
    }
    String known = memberAt(members, who.address());
    if (known != null) {
      return known.equals(config.member())
          ? of(
              Introduced.Code.OPERATOR,
              wish,
              "the joining host needs an address of its own: "
                  + who.address().text()
                  + " is already the address of "
                  + known
                  + ", the member that received the join request")
          : of(Introduced.Code.MEMBER, known, "");
    }
    if (who.cluster().isPresent() || members.size() > 1 || !membership.inside() || isOver()) {
      String as = who.cluster().isPresent() ? wish : freeName(members, wish);
      return of(
          Introduced.Code.OPERATOR,
          as,
          who.address().text()
              + " is not a member's address; a cluster automatically adds only the first host that"
              + " requests to join; to add the host at this address, run `ssyncdctl member add "
              + as
              + " "
              + who.address().text()
              + "` on "
              + config.member());
    }
    String as = freeName(members, wish);
    if (!busy) {
      busy = true;
      take(as, who.address(), at);
    }
    return of(Introduced.Code.LATER, as, as + " is being added to the cluster");
  }

  private boolean isOver() {
    return first.read() != null;
  }

  private void take(String name, MemberAddress address, InetAddress at) {
    log.info(
        "Adding {} at {} to the cluster because it is the first host that requested to join.",
        name,
        address.text());
    var unused =
        knownHere(at)
            .thenCompose(done -> change.apply(new RosterChange.Put(name, address)))
            .whenComplete((done, error) -> taken(name, error));
  }

  private synchronized void taken(String name, @Nullable Throwable error) {
    busy = false;
    if (error == null) {
      try {
        first.write(name.getBytes(StandardCharsets.UTF_8));
      } catch (UncheckedIOException e) {
        log.error(
            "Cannot record on disk that {} was the first host to join: {}.", name, e.getMessage());
      }
    } else {
      log.info(
          "Cannot add {} to the cluster yet: {}. That host will retry its join request.",
          name,
          error.getMessage());
    }
  }

  /**
   * Replaces this member's wildcard address in the member list with a concrete address, so that
   * other members can connect to it.
   */
  private CompletableFuture<Void> knownHere(InetAddress at) {
    MemberAddress here = membership.roster().members().get(config.member());
    if (here == null || !isAnywhere(here)) {
      return CompletableFuture.completedFuture(null);
    }
    return change.apply(
        new RosterChange.Put(
            config.member(), new MemberAddress(at.getHostAddress(), here.port(), here.witness())));
  }

  private static boolean isAnywhere(MemberAddress address) {
    return address.host().replaceAll("[0.:]", "").isEmpty();
  }

  private static @Nullable String memberAt(
      SortedMap<String, MemberAddress> members, MemberAddress address) {
    return members.entrySet().stream()
        .filter(each -> each.getValue().text().equals(address.text()))
        .map(Map.Entry::getKey)
        .findFirst()
        .orElse(null);
  }

  /** Returns the requested member name, with a numeric suffix if that name is already in use. */
  private static String freeName(SortedMap<String, MemberAddress> members, String wish) {
    String stem = wish.length() > MAX_STEM ? wish.substring(0, MAX_STEM) : wish;
    String name = wish;
    for (int i = 2; members.containsKey(name); i++) {
      name = stem + "-" + i;
    }
    return name;
  }

  private Introduced of(Introduced.Code code, String name, String text) {
    return new Introduced(code, config.cluster(), name, membership.roster().members(), text);
  }
}
