package io.ssyncd.system.routines;

/** How a script's commands reach the site with ssyncd. */
enum Way {
  /** Each command goes to HAProxy's own socket, on the same balancers as on the plain site. */
  OWN_SOCKETS,

  /** Each command goes to one cluster socket, and to every balancer of the plain site. */
  CLUSTER_SOCKET
}
