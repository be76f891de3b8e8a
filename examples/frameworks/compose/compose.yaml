services:
  orders-1: &orders
    build: .
    hostname: orders-1
    environment:
      COORD_SECRET: ${COORD_SECRET:?set it to the output of "openssl rand -base64 32"}
    volumes: [data-1:/data]
    mem_limit: 512m
    restart: unless-stopped
  orders-2:
    <<: *orders
    hostname: orders-2
    volumes: [data-2:/data]
  orders-3:
    <<: *orders
    hostname: orders-3
    volumes: [data-3:/data]

volumes:
  data-1:
  data-2:
  data-3:
