/** What operators have of datasets: verbs of the control socket, metrics, a part of the status. */
@NullMarked
package io.ssyncd.daemon.data;

import org.jspecify.annotations.NullMarked;
