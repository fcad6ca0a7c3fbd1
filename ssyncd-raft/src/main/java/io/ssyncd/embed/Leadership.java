package io.ssyncd.embed;

import java.util.Optional;

/**
 * One member's view of who leads. It can be outdated, so it must not serve as a lock.
 *
 * @param leader the leader's name, or empty while this member knows no leader with a quorum
 * @param isLocal whether this member is that leader
 * @param term the Raft term, which increases with every election
 */
public record Leadership(Optional<String> leader, boolean isLocal, long term) {}
