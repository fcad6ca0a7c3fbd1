---
# The guards ensure that this only adds CAs, so all hosts can change at once.
- name: Install the CA's certificate
  ansible.builtin.copy:
    src: "{{ ssyncd_ca_path }}/ca.crt"
    dest: "{{ ssyncd_tls.ca }}"
    mode: "0644"
    validate: openssl x509 -noout -in %s
  when: ssyncd_uses_tls
