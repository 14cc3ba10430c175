# VMLabTests.ApplyLabTests runs this playbook on node n1 of a lab, with an operator's token for n2 in the environment.
- name: Test the collection
  hosts: localhost
  gather_facts: false
  vars:
    web:
      memory: 192 MiB
      description: !unsafe "Größe 🚀 {{ 6 * 7 }}"
      tags: [web-shop]
      disks: [{name: root}]
      networks: [{name: lan, bridge: br0, mac: "52:54:00:00:00:01", rules: ["in accept tcp port 22,80"]}]
  tasks:
    - name: Preview the creation
      apus.cluster.vm: &create
        name: web
        state: running
        image: guest
        definition: "{{ web }}"
        policy: {priority: high, balance: no}
      check_mode: true
      diff: true
      register: result
      failed_when: "result is not changed or 'memory: 192 MiB' not in result.diff[0].after"

    - name: Create and start the VM
      apus.cluster.vm: *create
      register: result
      failed_when: result.steps | map(attribute='outcome') | list != ['done', 'done', 'done']

    - name: Create an untagged VM with a secret, through the socket of the lab node
      apus.cluster.vm:
        name: other
        socket: /run/apus/apusd.sock
        definition: {memory: 64 MiB, disks: [{name: root, size: 4 MiB}]}
        user_data: "#!/bin/secret"
      diff: true
      register: result
      failed_when: result is not changed or 'secret' in result | string

    - name: Move the stopped VM
      apus.cluster.vm: &move {name: other, node: n2, socket: /run/apus/apusd.sock}
      register: result
      failed_when: result is not changed or result.vm.node != 'n2'

    - name: Moving it again changes nothing
      apus.cluster.vm: *move
      register: result
      failed_when: result.steps != []

    - name: Reject an invalid value
      apus.cluster.vm: {name: web, definition: {memory: lots}}
      register: result
      failed_when: result is changed or not result.msg.startswith('memory:')

    - name: Lose Secure Boot only with accept_loss
      block:
        - name: Create the VM
          apus.cluster.vm: {name: win, definition: {memory: 64 MiB, guest: windows, disks: [{name: c, size: 4 MiB}]}}
        - name: Refuse a definition without the guest type
          apus.cluster.vm: &lower {name: win, definition: {memory: 64 MiB, firmware: uefi, tpm: true, disks: [{name: c}]}}
          register: result
          failed_when: "result is changed or 'accept_loss: [secure-boot]' not in result.msg"
        - name: Accept the loss
          apus.cluster.vm: {<<: *lower, accept_loss: [secure-boot]}
          register: result
          failed_when: result is not changed or result.losses | map(attribute='protection') | list != ['secure-boot']
        - name: Delete the VM
          apus.cluster.vm: {name: win, state: absent}

    - name: Keep a name as typed
      vars:
        socket: /run/apus/apusd.sock
        typed: "Büro PC_01 #2?"
        settings:
          memory: 64 MiB
          needsBackup: false
          networks: [{name: lan, bridge: br0, rules: ["in accept tcp port 22 # SSH, for Anna"]}]
      block:
        - name: Create the VM
          apus.cluster.vm: &typed {name: "{{ typed }}", node: n2, definition: "{{ settings }}", socket: "{{ socket }}"}
          register: created
          failed_when: created is not changed or created.vm.display_name != typed or created.vm.node != 'n2'
        - name: A second run changes nothing, also in check mode
          apus.cluster.vm: *typed
          check_mode: "{{ item }}"
          loop: [false, true]
          register: result
          failed_when: result is changed or result.vm.uuid != created.vm.uuid
        - name: Another spelling selects the same VM
          apus.cluster.vm: {name: "{{ item }}", state: stopped}
          loop: ["{{ typed | upper }}", "{{ created.vm.name }}"]
          register: result
          failed_when: result is changed or result.vm.display_name != typed
        - name: Preview a rename
          apus.cluster.vm: {name: WIN11-PC01, definition: "{{ settings | combine({'uuid': created.vm.uuid}) }}"}
          check_mode: true
          register: result
          failed_when: result is not changed or 'vm' in result or 'msg' in result
        - name: Delete the VM
          apus.cluster.vm: {name: "{{ typed }}", state: absent}
          register: result
          failed_when: result is not changed

    - name: Reject a name that YAML has read as a number
      apus.cluster.vm: {name: 007, state: absent}
      register: result
      failed_when: result is changed or 'in quotes' not in result.msg

    - name: Reject an invalid token
      apus.cluster.vm: {name: web, state: absent, token: wrong}
      register: result
      failed_when: result is changed or 'msg' not in result

    - name: Wait for the guest's address
      apus.cluster.vm: {name: web}
      register: result
      until: result.vm.addresses | length > 0
      retries: 40
      delay: 3

    - name: Read the inventory
      ansible.builtin.meta: refresh_inventory

    - name: Check the groups and the address, and that text is not evaluated
      ansible.builtin.assert:
        that:
          - groups.all == groups.tag_web_shop == groups.state_running == groups.node_n2 == groups.small == ['web']
          - hostvars.web.ansible_host == '10.77.0.1'
          - hostvars.web.ansible_ssh_extra_args == '-o HostKeyAlias=web'
          - "'6 * 7' in hostvars.web.apus_description and '🚀' in hostvars.web.apus_description"
          - "'6 * 7' in hostvars.web.copied_description"

    - name: Migrate the VM
      ansible.builtin.command: apus vm migrate web --to n1

    - name: A second run changes nothing
      apus.cluster.vm: *create
      register: result
      failed_when: result is changed or result.vm.node != 'n1'

    - name: Add memory without a restart
      apus.cluster.vm: &larger
        name: web
        definition: "{{ web | combine({'memory': '256 MiB'}) }}"
      register: result
      failed_when: result is not changed or not result.vm.restart_required

    - name: A pending change is not a difference
      apus.cluster.vm: *larger
      register: result
      failed_when: result is changed or result.vm.memory_mib != 192

    - name: Restart the VM
      apus.cluster.vm: {name: web, restart: true}
      register: result
      failed_when: result is not changed or result.vm.memory_mib != 256

    - name: Wait for the guest, which does not restart again
      apus.cluster.vm: {name: web, restart: true}
      register: result
      until: result is changed or result.vm.addresses | length > 0
      failed_when: result is changed
      retries: 40
      delay: 3

    - name: Save the VM
      ansible.builtin.command: apus vm save web

    - name: Change the saved VM and continue it
      apus.cluster.vm: *create
      register: result
      failed_when: result.vm.state != 'running' or not result.vm.restart_required

    - name: Pause the VM
      ansible.builtin.command: apus vm pause web

    - name: Resume, shut down and delete the VM
      apus.cluster.vm: {name: web, state: absent}

    - name: Deleting it again changes nothing
      apus.cluster.vm: {name: web, state: absent}
      register: result
      failed_when: result.steps != []
