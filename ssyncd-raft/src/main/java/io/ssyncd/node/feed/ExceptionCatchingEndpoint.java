package io.ssyncd.node.feed;

import io.ssyncd.log.concurrent.RepeatedFailure;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Feed;
import java.io.IOException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shields callers from a missing or faulty {@link Endpoint}, which is the plug-in code that
 * accesses a proxy or kernel tables. An unchecked exception is logged at a limited rate and does
 * not reach the caller.
 *
 * <p>Thread-safe. Each call runs on the caller's thread and must not block.
 */
final class ExceptionCatchingEndpoint {
  /**
   * Uses {@link LocalFeed}'s logger, so that operators can configure the messages of all related
   * classes under one name.
   */
  private static final Logger log = LoggerFactory.getLogger(LocalFeed.class);

  private final MemberRuntime runtime;
  private final Feed feed;
  private final @Nullable Endpoint endpoint;

  /**
   * Limits how often the wrapped {@link Endpoint}'s exceptions are logged. Each endpoint has its
   * own limit, so that one endpoint's errors cannot suppress another's.
   */
  private final RepeatedFailure internalErrors = new RepeatedFailure();

  /**
   * @param endpoint the plug-in object that accesses the proxy or kernel tables, or null if it
   *     could not be opened
   */
  ExceptionCatchingEndpoint(MemberRuntime runtime, Feed feed, @Nullable Endpoint endpoint) {
    this.runtime = runtime;
    this.feed = feed;
    this.endpoint = endpoint;
  }

  boolean isOpen() {
    return endpoint != null;
  }

  /**
   * Returns the wrapped {@link Endpoint}. Exceptions from calls on it are not caught, so the caller
   * must handle them.
   *
   * @throws IOException if the endpoint could not be opened
   */
  Endpoint requireOpen() throws IOException {
    if (endpoint == null) {
      throw new IOException("replication of " + feed + " cannot be started on this host");
    }
    return endpoint;
  }

  /**
   * Runs the query on the wrapped {@link Endpoint}. Returns {@code fallback} if the endpoint could
   * not be opened or the query throws an exception.
   */
  <T> T queryOrFallback(Function<Endpoint, T> query, T fallback) {
    try {
      return endpoint == null ? fallback : query.apply(endpoint);
    } catch (RuntimeException | LinkageError e) {
      logInternalError(e);
      return fallback;
    }
  }

  /**
   * Tests the wrapped {@link Endpoint} with the condition. Returns false if the endpoint could not
   * be opened or the condition throws an exception.
   */
  boolean endpointSatisfies(Predicate<Endpoint> condition) {
    return queryOrFallback(condition::test, /* fallback= */ false);
  }

  /**
   * Runs the action on the wrapped {@link Endpoint}, which accesses the proxy or kernel tables.
   * Does nothing if the endpoint failed to open.
   */
  void runIfOpen(Consumer<Endpoint> action) {
    boolean unused =
        endpointSatisfies(
            end -> {
              action.accept(end);
              return true;
            });
  }

  void logInternalError(Throwable error) {
    long occurrences = internalErrors.toSay(runtime.nanoTime());
    if (occurrences > 0) {
      log.error(
          "{}: Internal error while reading or writing records ({} occurrences since the last"
              + " report).",
          feed,
          occurrences,
          error);
    }
  }
}
