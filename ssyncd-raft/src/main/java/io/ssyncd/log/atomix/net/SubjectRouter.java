package io.ssyncd.log.atomix.net;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Translates between the subjects that a {@link Transport}'s users name and the subjects on the
 * wire. Called on any thread, so it must not block.
 */
public interface SubjectRouter {
  SubjectRouter REFUSE_ALL =
      new SubjectRouter() {
        @Override
        public @Nullable TransportRequestHandler findHandler(
            String wireSubject, Map<String, TransportRequestHandler> handlers) {
          return null;
        }
      };

  /** Returns the subject with which a request is sent. */
  default String toWire(String subject) {
    return subject;
  }

  /** Returns the handler for a received subject, or null if there is none. */
  default @Nullable TransportRequestHandler findHandler(
      String wireSubject, Map<String, TransportRequestHandler> handlers) {
    return handlers.get(wireSubject);
  }
}
