---
# Three HAProxy balancers. roles/ssyncd/defaults/main.yml describes all variables.
ssyncd:
  hosts:
    lb1: {ansible_host: 10.0.0.1}
    lb2: {ansible_host: 10.0.0.2}
    lb3: {ansible_host: 10.0.0.3}
  vars:
    ssyncd_package: /root/ssyncd_2.0.0_all.deb
    ssyncd_vip: 10.0.0.100/24
    ssyncd_interface: eth0
