package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Dispatches each control socket request to the handler of its command, and converts exceptions
 * into error messages and exit codes. To add a command, write a handler class and register the
 * handler in the constructor.
 */
public final class Verbs implements Requests {
  private static final Logger log = LoggerFactory.getLogger(Verbs.class);

  private final Map<String, Verb> byName = new TreeMap<>();

  /**
   * Creates a dispatcher with the built-in commands.
   *
   * @param quit starts the daemon's shutdown without blocking
   */
  public Verbs(SyncNode node, Runnable quit) {
    this(node, quit, Map.of(), Duration.ZERO);
  }

  /**
   * Creates a dispatcher whose status output has additional fields.
   *
   * @param more suppliers of the additional status fields, by field name
   * @param delay the extra time that a leadership transfer may take; see {@link ServicePart#delay}
   */
  public Verbs(SyncNode node, Runnable quit, Map<String, Supplier<JsonNode>> more, Duration delay) {
    add(new StatusVerbs(node, more).all());
    add(new MemberVerbs(node).all());
    add(new TableVerbs(node).all());
    add(new FeedVerbs(node).all());
    add(Map.of("clear", new ClearVerb(node)));
    add(Map.of("purge", new PurgeVerb(node)));
    add(Map.of("write", new WriteVerb(node)));
    add(Map.of("watch", new WatchVerb(node)));
    add(Map.of("digest", new DigestVerb(node)));
    add(Map.of("diff", new DiffVerb(node)));
    add(new SnapshotVerbs(node).all());
    add(Map.of("switch", new SwitchVerb(node, delay)));
    add(new FindVerb(node).all());
    add(Map.of("top", new TopVerb(node)));
    add(Map.of("drain", new DrainVerb(node, delay, quit)));
    add(Map.of("maintenance", new MaintenanceVerb(node, delay)));
    add(Map.of("quit", new QuitVerb(delay, quit)));
    add(Map.of("ping", new PingVerb()));
  }

  /**
   * Creates a dispatcher for pair mode, in which some commands behave as they did in the legacy C++
   * ssyncd.
   */
  public static Verbs ofPair(SyncNode node, Runnable quit) {
    Verbs verbs = new Verbs(node, quit);
    verbs.byName.put("write", new PairWriteVerb(node));
    for (String name : Set.of("mode", "show", "count")) {
      verbs.byName.computeIfPresent(name, (same, verb) -> new AwaitLeader(node, verb));
    }
    return verbs;
  }

  /**
   * Registers handlers by command name. Must be called before the first request.
   *
   * @throws IllegalStateException if a name is already registered
   */
  public void add(Map<String, Verb> more) {
    more.forEach(
        (name, verb) -> {
          if (byName.putIfAbsent(name, verb) != null) {
            throw new IllegalStateException("duplicate control command: " + name);
          }
        });
  }

  Set<String> names() {
    return Collections.unmodifiableSet(byName.keySet());
  }

  @Override
  public void answer(ObjectNode request, Reply reply) throws IOException {
    String name = request.path("verb").asText();
    Verb verb = byName.get(name);
    if (verb == null) {
      reply.error(Exit.USAGE, "the daemon does not know the command " + Shown.text(name));
      return;
    }
    try {
      verb.answer(request, reply);
    } catch (IllegalArgumentException e) {
      reply.error(Exit.USAGE, String.valueOf(e.getMessage()));
    } catch (UnknownFarmException e) {
      reply.error(Exit.REFUSED, String.valueOf(e.getMessage()));
    } catch (LogUnavailableException e) {
      reply.error(Exit.TRY_AGAIN, String.valueOf(e.getMessage()));
    } catch (NotPermittedException e) {
      reply.error(Exit.NO_PERMISSION, String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      reply.error(Exit.TRY_AGAIN, "the daemon is stopping");
    } catch (RuntimeException e) {
      log.error("The control command {} failed because of an internal error.", Shown.text(name), e);
      reply.error(
          Exit.INTERNAL,
          "the command failed because of an internal error; the daemon's log has the details for a"
              + " bug report");
    }
  }
}
