/**
 * A Pound simulator that crashes on the same inputs as the real Pound. Start with {@link
 * io.ssyncd.pound.standin.PoundSimulator}, which runs inside a JVM; {@link
 * io.ssyncd.pound.standin.Main} runs it as a separate process. The tests in {@code ssyncd-testkit}
 * check the simulator and the real Pound 2.8a.15 against the same contracts.
 *
 * <p>The simulator deliberately differs from Pound in these ways:
 *
 * <ul>
 *   <li>Reading past the received bytes (garbage, or a split frame whose remainder Pound does not
 *       wait for) always crashes it. Pound usually crashes, and otherwise loses frame alignment,
 *       drops frames or stores a wrong last access time.
 *   <li>A farm name of 27 bytes or more fails at startup. Pound corrupts its heap with the first
 *       session events and then usually hangs.
 *   <li>A dump iterates over a copy of each table. Pound iterates without a lock and may crash if
 *       sessions are created concurrently; {@code stats} counts the dump requests.
 *   <li>There is no HTTP: requests are method calls or commands. Pound serves HTTP two seconds
 *       after its socket appears.
 *   <li>No monitor process restarts the worker. The caller must do so.
 * </ul>
 */
@NullMarked
package io.ssyncd.pound.standin;

import org.jspecify.annotations.NullMarked;
