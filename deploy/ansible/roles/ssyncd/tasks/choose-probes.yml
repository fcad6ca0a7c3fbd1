---
# Sets ssyncd_found_probes to the probes of HAProxy's listeners that passed at setup. ssyncd.conf keeps them in a comment, so
# that neither a later outage nor a new listener changes them. A cluster without that comment keeps its probe of port 80.
- name: Read the probes that were chosen at setup
  ansible.builtin.command:
    argv: [sh, -c, '[ ! -e "$0" ] || head -n 2 "$0"', /etc/ssyncd/ssyncd.conf]
  register: ssyncd_conf_head
  changed_when: false
  check_mode: false

- name: Choose the probes
  vars:
    heads: >-
      {{ ssyncd_hosts | map('extract', hostvars) | map(attribute='ssyncd_conf_head', default={'stdout_lines': []})
         | map(attribute='stdout_lines') | flatten }}
    recorded: "{{ heads | select('match', ssyncd_probes_comment) | list }}"
    # A cluster whose HAProxy was not ready at setup gets another try.
    chooses: >-
      {{ (ssyncd_header not in heads or recorded | unique == [ssyncd_probes_comment ~ '{}']) and not ssyncd_pound_farms and not ssyncd_nft_maps }}
    balancers: "{{ ssyncd_members | rejectattr('witness') | list }}"
    tried: "{{ balancers | map(attribute='host') | map('extract', hostvars) | map(attribute='ssyncd_listeners', default={'stdout': '[]'}) | list }}"
  block:
    - name: Keep the recorded probes, except those of a removed VIP
      ansible.builtin.set_fact:
        ssyncd_found_probes: "{{ probes | reject('in', obsolete) | items2dict }}"
      vars:
        probes: "{{ recorded | sort | first | replace(ssyncd_probes_comment, '') | from_json | dict2items }}"
        obsolete: "{{ probes | selectattr('value.vip', 'defined') | rejectattr('value.vip', 'in', ssyncd_client_addresses) | list }}"
      when: recorded | length > 0

    - name: Try HAProxy's listeners
      ansible.builtin.command:
        argv: "{{ ['python3', '-', next.address | regex_replace('^\\[|\\]?:[0-9]+$', '')] + ([] if ssyncd_active_active else ssyncd_client_addresses) }}"
        stdin: "{{ lookup('file', 'find-listeners.py') }}"
      vars:
        next: "{{ balancers[(ssyncd_balancers.index(ssyncd_self.name) + 1) % balancers | length] }}"
      register: ssyncd_listeners
      changed_when: false
      check_mode: false
      when: chooses and not ssyncd_self.witness

    - name: Keep the probes that passed on all balancers
      ansible.builtin.set_fact:
        ssyncd_found_probes: "{{ choice.probes }}"
        ssyncd_unprobed: "{{ choice.unprobed }}"
      vars:
        results: "{{ tried | map(attribute='stdout') | map('from_json') | list }}"
        choice: "{{ lookup('template', 'probes.yml.j2') | from_yaml }}"
      when: chooses
