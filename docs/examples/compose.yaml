# Runs "freshet serve" with the service.json5 in this folder. Build the image first: docker build --tag freshet .
services:
  freshet:
    image: freshet
    pull_policy: never
    # Multicast does not cross Docker's bridge, and relay trees use ports that are not known beforehand.
    network_mode: host
    volumes:
      # The whole folder is mounted, because a mount of one file keeps the old text when an editor replaces that file.
      - .:/etc/freshet:ro
      # This keeps recordings, keys and the API's changes.
      - state:/var/lib/freshet
    # The init process collects what hooks leave running.
    init: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    # The service finishes its recordings, and waits up to 20 s for hooks.
    stop_grace_period: 30s

volumes:
  state:
