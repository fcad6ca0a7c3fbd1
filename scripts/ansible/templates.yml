---
# Checks the role's keepalived.conf for settings that the drill's hosts do not have. It needs no inventory and changes nothing.
- name: Check the templates of keepalived.conf
  hosts: localhost
  gather_facts: false
  vars_files:
    - ../../deploy/ansible/roles/ssyncd/defaults/main.yml
  vars:
    deploy: "{{ playbook_dir }}/../../deploy"
    templates: "{{ deploy }}/ansible/roles/ssyncd/templates"
    scripts: (?ms)^(?:vrrp_script|vrrp_track_process|track_file|    track_script) .*?}|notify_fault [^\n]*
  tasks:
    - name: Check each case
      ansible.builtin.assert:
        that:
          - item.has | default('') in rendered
          - item.example is undefined or rendered | regex_findall(scripts) == example | regex_findall(scripts)
        fail_msg: "{{ rendered }}"
        quiet: true
      vars:
        ssyncd_header: ""
        ssyncd_self: {name: lb1, address: "10.0.0.1:7777", witness: false}
        ssyncd_members: ["{{ ssyncd_self }}"]
        ssyncd_balancers: [lb1]
        ssyncd_found: {tracks_process: "{{ item.tracks_process | default(false) }}", keepalived_active: true}
        ssyncd_in_container: false
        ssyncd_writes_keepalived: true
        ssyncd_vips: "{{ item.vips | default(['10.0.0.100']) }}"
        ssyncd_vip_addresses: "{{ ssyncd_vips }}"
        ssyncd_client_addresses: "{{ ssyncd_vips }}"
        ssyncd_marker: 169.254.112.1
        ssyncd_moves_floating_ip: false
        ssyncd_haproxy_mode: "{{ item.haproxy | default('active-standby') }}"
        ssyncd_active_active: "{{ ssyncd_haproxy_mode == 'active-active' }}"
        ssyncd_pound_farms: "{{ item.pound | default({}) }}"
        ssyncd_probes: "{{ item.probes | default({}) }}"
        ssyncd_data_dir: "{{ item.data | default('/var/lib/ssyncd') }}"
        ssyncd_conf: "{{ lookup('template', templates ~ '/settings.yml.j2') | from_yaml | combine(item.settings | default({}), recursive=true) }}"
        rendered: "{{ lookup('template', templates ~ '/keepalived-' ~ ('active' if ssyncd_active_active else 'standby') ~ '.conf.j2') }}"
        example: "{{ lookup('file', deploy ~ '/keepalived/' ~ item.example ~ '.conf') | regex_replace('(?m)^ *#.*\\n', '') }}"
      loop:
        - {example: vip-follows-leader-no-pound}
        - {example: vip-follows-leader-no-pound, settings: {promotion: {gate: priority}}}
        - {example: vip-follows-leader, haproxy: none, pound: {shop: /etc/pound/shop.cfg}}
        - {example: one-vip-per-balancer, haproxy: active-active, vips: [10.0.0.101, 10.0.0.102, 10.0.0.103]}
        - {vips: ["fe80::1", "fd00::100"], has: " http://[fd00::100]:80/ "}
        - {vips: [10.0.0.100/24, 10.0.0.101, "fd00::100/64"], has: " 10.0.0.100/24\n        10.0.0.101\n    }"}
        - {vips: [10.0.0.100/24, "fd00::100/64"], has: " fd00::100/64 preferred_lft 0\n    }"}
        - {vips: ["fd00::100/64"], haproxy: active-active, has: " fd00::100/64 preferred_lft 0\n    }"}
        - {vips: ["fd00::100/64 preferred_lft forever"], has: " fd00::100/64 preferred_lft forever\n"}
        - {probes: {db: {type: tcp, port: 5432}, shop: {type: https}}, has: " https://10.0.0.100:443/ "}
        - {probes: {db: {type: tcp, port: 5432}}, has: " http://10.0.0.100:5432/ "}
        - {vips: [10.0.0.100, 10.0.0.101], probes: {shop: {port: 8080, vip: 10.0.0.101}}, has: " http://10.0.0.101:8080/ "}
        - {data: /srv/raft log, has: ":80/ '/srv/raft log'"}
        - {data: /srv/raft, haproxy: active-active, has: "-e /srv/raft/out-of-service"}
        - {settings: {haproxy: {admin-socket: /run/lb.sock}, promotion: {track-file: /run/x}}, has: haproxy /run/lb.sock /run/x.alive}
        - {tracks_process: true, has: vrrp_track_process unused}
        - {tracks_process: true, haproxy: active-active, has: vrrp_track_process unused}
