/**
 * Microbenchmarks and system benchmarks of ssyncd. Start with {@link SystemBench}.
 *
 * <p>The benchmarks enforce no performance limits. However, {@code failover} and {@code upgrade}
 * exit with 1 if a client changed backends, and {@code upgrade} also does so if a request failed.
 *
 * <p>The name of each field in the JSON output ends with its unit. The sections below explain the
 * less obvious fields of each benchmark.
 *
 * <h2>rates</h2>
 *
 * <ul>
 *   <li>{@code sessionsPerSecond} is measured without standby sync, and {@code
 *       withStandbysPoundsPerSecond} with it.
 *   <li>{@code leaderBytesASession} and {@code followerBytesASession} give the heap per session.
 *       They compare the live heap at 600,000 sessions with that of an empty member.
 *   <li>{@code haproxyPerSecond} creates three stick-table entries per request, and {@code
 *       haproxyOneARequestPerSecond} creates one.
 *   <li>{@code etcd64PerSecond} and {@code etcd1024PerSecond} put 60,000 keys with 64 and 1,024
 *       concurrent requests.
 *   <li>{@code fdatasyncMs} (for 128 bytes) and {@code loopbackRoundTripMs} describe the machine.
 *   <li>Fields that end in {@code GeneratorCores} give the load generator's CPU use.
 *   <li>{@code ratios} divides ssyncd's rate by the rate of each other product.
 * </ul>
 *
 * <h2>latency</h2>
 *
 * <p>A latency runs from a session's scheduled creation until the {@code watch} streams of all
 * three members have delivered the session.
 *
 * <ul>
 *   <li>{@code startS} runs from a cold start until a leader ingests sessions.
 *   <li>{@code toMajorityP50Ms} waits for only two of the three streams.
 *   <li>{@code first15sP50Ms} covers the first 15 s at 1,000 sessions per second.
 *   <li>{@code p50Ms} and {@code p99Ms} cover the next 8 s.
 *   <li>{@code p50MsAt20} covers 4 s at 20 sessions per second.
 *   <li>{@code toldLateP99Ms} is the load generator's own delay.
 *   <li>{@code killedMemberAgreesS} runs from a killed follower's restart until its index and
 *       digest match those of the other members.
 * </ul>
 *
 * <h2>growth</h2>
 *
 * <ul>
 *   <li>{@code sessionsPerSecond} and {@code processorUsASession} (the CPU time of all three
 *       daemons) cover the last 50,000 sessions of each size.
 *   <li>{@code snapshotS} times a snapshot on all members at 1,000 sessions per second.
 *   <li>{@code longestSilenceMs} is the longest gap in a {@code watch} stream during that snapshot.
 *   <li>{@code restartS} times the catch-up of a follower that kept its data, and {@code
 *       freshMemberS} that of a follower without data.
 *   <li>{@code promotionS} runs from killing the leader until its successor ingests sessions.
 *   <li>{@code leaderLiveMb} and {@code followerLiveMb} are the heap after a full garbage
 *       collection.
 * </ul>
 *
 * <h2>failover</h2>
 *
 * <ul>
 *   <li>{@code withoutServiceMs} is the longest gap between two responses.
 *   <li>{@code electedMs} runs from the last response before that gap until the successor is
 *       elected.
 *   <li>{@code writtenMs} runs from the same response until the successor has written the sessions
 *       to its Pound.
 *   <li>{@code addressMs} runs from the same response until the successor holds the VIP.
 *   <li>{@code atAnotherBackend} counts responses from the wrong backend in all rounds.
 * </ul>
 *
 * <h2>data</h2>
 *
 * <ul>
 *   <li>{@code pipeS} times plain {@code btrfs send} and {@code receive} of 1,000 files (1 GB).
 *   <li>{@code unlimitedS} times the copy of a dataset with {@code limit = off}, and {@code
 *       limitedS} with the default limit.
 * </ul>
 *
 * <h2>dataLarge</h2>
 *
 * <ul>
 *   <li>{@code startS} times {@code data start}.
 *   <li>{@code firstCopyS} times the first copy to both standbys.
 *   <li>{@code firstCopyElections} counts elections, each of which restarts the first copy.
 *   <li>{@code changeS} times the replication of 100 rewritten files.
 *   <li>{@code handoverS} times a handover with 100 unreplicated files.
 *   <li>{@code failoverS} runs from killing the leader until the dataset is live.
 *   <li>{@code rejoinS} runs from the killed daemon's restart until its replica is current.
 * </ul>
 *
 * <h2>Kernel tables</h2>
 *
 * <ul>
 *   <li>{@code newClients.sinceRow} excludes the packet's transit time.
 *   <li>{@code poll} is the daemon's CPU time over 30 s with 100 idle tables, minus that of a
 *       daemon without tables.
 * </ul>
 */
@NullMarked
package io.ssyncd.bench;

import org.jspecify.annotations.NullMarked;
