topics:
  - name: movements
    partitions: 3
    records:
      - { key: apples, value: { id: opening-stock, product: apples, quantity: 10 } }
