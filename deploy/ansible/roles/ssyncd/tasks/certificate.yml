---
# The private key never leaves its host. A renewal keeps the key, so that only one file changes under the running daemon.
- name: Create the private key
  ansible.builtin.command:
    argv: [sh, -c, 'umask 077 && openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$0"', "{{ ssyncd_tls.key }}"]
    creates: "{{ ssyncd_tls.key }}"

- name: Request a certificate
  ansible.builtin.command:
    argv: [openssl, req, -new, -key, "{{ ssyncd_tls.key }}", -subj, "/CN={{ ssyncd_self.name }}"]
  register: ssyncd_request
  changed_when: false

- name: Issue the certificate
  ansible.builtin.command:
    argv: "{{ ssyncd_authority + ['issue', ssyncd_ca_path, ssyncd_conf.cluster.name, ssyncd_self.name, ssyncd_certificate_days | string] }}"
    stdin: "{{ ssyncd_request.stdout }}"
  delegate_to: localhost
  become: false
  register: ssyncd_issued
  changed_when: false

- name: Validate and install the certificate
  ansible.builtin.copy:
    content: "{{ ssyncd_issued.stdout }}\n"
    dest: "{{ ssyncd_tls.certificate }}"
    mode: "0644"
    validate: openssl verify -CAfile {{ ssyncd_tls.ca | quote }} %s

- name: Note that the certificate is current
  ansible.builtin.set_fact:
    ssyncd_needs_certificate: false
    ssyncd_renewed: true
