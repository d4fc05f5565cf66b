# A service with every field that Consul 1.7 knows.
node_meta { rack = "r1" }
service {
  name = "web"   // the ID defaults to this
  port = 8080
  tags = ["v1", "café", "traefik.rule=Host(`a.example`)", "${lookup("a")}", "\x41\101\u00e9",]
  meta = { version = "1.2", "Owner_Team" = "shop" }
  weights { passing = 0x10 }
  enable_tag_override = true
  tagged_addresses {
    wan { address = "web.example" port = 443 }
  }
  /* Both spellings
     at once. */
  check {
    http     = "http://localhost:8080/health"
    method   = "POST"
    header { X-Probe = ["a", "b"] }
    interval = "10s"
    notes    = <<-END
      one
        two
      END
  }
  checks = [
    { tcp = "localhost:8080", interval = "5s" },
    { id = "beat", ttl = "30s", status = "passing" },
  ]
}
