topics:
  - { name: orders, partitions: 3 }
  - { name: shipments }
  - { name: rejected-orders }
