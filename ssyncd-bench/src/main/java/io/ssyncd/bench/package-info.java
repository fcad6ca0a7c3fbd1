/**
 * Microbenchmarks and system benchmarks of ssyncd. Start with {@link SystemBench}.
 *
 * <p>The benchmarks assert nothing, except that {@code failover} exits with 1 if a client changed
 * backends. The name of each field in the JSON output ends with its unit. The following fields need
 * an explanation.
 *
 * <p>{@code rates}: {@code sessionsPerSecond} is measured without standby sync, and {@code
 * withStandbysPoundsPerSecond} with it. {@code leaderBytesASession} and {@code
 * followerBytesASession} are the live heap with 600,000 sessions, minus that of an empty member,
 * per session. {@code haproxyPerSecond} creates three stick-table entries per request, and {@code
 * haproxyOneARequestPerSecond} one. {@code etcd64PerSecond} and {@code etcd1024PerSecond} put
 * 60,000 keys with that many concurrent requests. {@code fdatasyncMs} (128 bytes) and {@code
 * loopbackRoundTripMs} describe the machine. Fields that end in {@code GeneratorCores} give the
 * load generator's CPU use. {@code ratios} divides ssyncd's rate by each other product's.
 *
 * <p>{@code latency}: {@code startS} runs from a cold start until a leader ingests. A latency runs
 * from a session's scheduled creation until the last of three {@code watch} streams delivers it, or
 * the second stream for {@code toMajorityP50Ms}. {@code first15sP50Ms} covers the first 15 s at
 * 1,000 sessions per second, {@code p50Ms} and {@code p99Ms} the next 8 s, and {@code p50MsAt20} 4
 * s at 20 per second. {@code toldLateP99Ms} is the load generator's own delay. {@code
 * killedMemberAgreesS} runs from a killed follower's restart until its index and digest match the
 * others'.
 *
 * <p>{@code growth}: {@code sessionsPerSecond} and {@code processorUsASession} (the CPU time of all
 * three daemons) cover the last 50,000 sessions of each size. {@code snapshotS} times a snapshot on
 * all members at 1,000 sessions per second, and {@code longestSilenceMs} is the longest gap in a
 * {@code watch} stream meanwhile. {@code restartS} and {@code freshMemberS} time the catch-up of a
 * follower with and without its data. {@code promotionS} runs from killing the leader until its
 * successor ingests. {@code leaderLiveMb} and {@code followerLiveMb} are the heap after a full
 * collection.
 *
 * <p>{@code failover}: {@code withoutServiceMs} is the longest gap between two responses. {@code
 * electedMs}, {@code writtenMs} and {@code addressMs} run from the last response until the
 * successor is elected, has written its Pound, and holds the VIP. {@code atAnotherBackend} counts
 * responses from the wrong backend in all rounds.
 *
 * <p>{@code data}: {@code pipeS} times plain {@code btrfs send} and {@code receive} of 1,000 files
 * (1 GB), {@code unlimitedS} a dataset with {@code limit = off}, and {@code limitedS} the default
 * limit. In {@code dataLarge}, {@code startS} times {@code data start}, {@code firstCopyS} the
 * first copy to both standbys, {@code changeS} the replication of 100 rewritten files, and {@code
 * handoverS} a handover with 100 unreplicated files. {@code failoverS} runs from killing the leader
 * until the dataset is live, and {@code rejoinS} from that daemon's restart until its replica is
 * current. {@code firstCopyElections} counts elections, each of which restarts the first copy.
 *
 * <p>Kernel tables: {@code newClients.sinceRow} excludes the packet's transit time. {@code poll} is
 * the daemon's CPU time over 30 s with 100 idle tables, minus that of a daemon without tables.
 */
@NullMarked
package io.ssyncd.bench;

import org.jspecify.annotations.NullMarked;
