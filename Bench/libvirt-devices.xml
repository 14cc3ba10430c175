<!-- The devices that Apus gives to every new VM, at the same PCI addresses. Disks and adapters belong on the bridge (bus 1). -->
<controller type='pci' index='0' model='pcie-root'/>
<controller type='pci' index='1' model='pci-bridge'><address type='pci' bus='0' slot='2'/></controller>
<controller type='usb' model='none'/>
<rng model='virtio-non-transitional'><backend model='builtin'/><address type='pci' bus='0' slot='3'/></rng>
<memballoon model='virtio-non-transitional' freePageReporting='on'><address type='pci' bus='0' slot='4'/></memballoon>
<watchdog model='i6300esb' action='pause'><address type='pci' bus='0' slot='6'/></watchdog>
<controller type='virtio-serial' model='virtio-non-transitional' ports='4'><address type='pci' bus='1' slot='30'/></controller>
<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>
<panic model='isa'/>
