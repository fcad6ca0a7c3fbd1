package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.net.SubjectRouter;
import io.ssyncd.log.atomix.roster.IdentityStore;

/** Helps a test to play a member of a real cluster. */
final class FakeMembers {
  private FakeMembers() {}

  /** Returns a router that sends requests with the cluster identity of the given member. */
  static SubjectRouter routerOf(LogConfig member) {
    String identity = new IdentityStore(member.directory()).identity().text();
    return new SubjectRouter() {
      @Override
      public String toWire(String subject) {
        return subject + "@" + identity;
      }
    };
  }
}
