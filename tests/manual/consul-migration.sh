# Runs the code blocks of docs/compatibility/consul-agent.md, and those of consul-migration.md beside a real Consul; see harness.sh.
# shellcheck shell=bash

resolves() { prints ' 8080 ' dig @127.0.0.1 -p "$1" +short web.service.consul SRV; }

open_page consul-agent
start_single_member
on trial foreground 'Trying it' 1
eventually prints "\"$(uname -n)\"" curl -s localhost:8500/v1/catalog/nodes
run 'Trying it'
on trial interrupt
interrupt

deploy
for member in a1 b2 c3; do
	on "${member%?}" again 'Preparing the members' 1 "s/10.0.0.1/10.0.0.${member#?}/"
done
run 'Preparing the members'
cp ensemble/admin/members.crt .
on web1 run 'Installing the agent'
eventually prints web1 synod host list

python3 -m http.server -b 127.0.0.1 8080 >/dev/null 2>&1 &
run 'Service files'
on web1 run 'Service files'
eventually resolves 8600
run 'Service files'
printed ' 8080 '
on web1 interrupt # a running agent would register its host again
run 'Draining and removing a host'
printed '^removed web1: 1 instance'
exits 3 synod resolve web --all
synod -q user remove web
on web2 again 'Installing the agent' 1 '/^systemctl/d'
check_all_used

# A Consul with ACLs, a service file, and a client that has a token.
export CONSUL_HTTP_TOKEN=0d5b7a1e-64c2-4f89-b3d7-5e1a9c8f2b40 CHECKPOINT_DISABLE=1
secret=6f1c0b52-93d4-4e0a-b1a7-2c58e4d07f39
files=machines/web2/etc/consul.d
mkdir $files
cat >$files/consul.hcl <<END
disable_update_check = true
acl {
  enabled        = true
  default_policy = "deny"
  tokens {
    master  = "$CONSUL_HTTP_TOKEN"
    default = "$CONSUL_HTTP_TOKEN"
  }
}
END
on consul start_member "consul agent -dev -node web2 -bind 127.0.0.1 -config-dir $files"
eventually consul acl policy create -name web -rules 'service "web" { policy = "write" } key_prefix "config/web/" { policy = "write" }'
consul acl token create -accessor 8f0e2a64-1b7c-4d35-9a60-c3e5d7f41b29 -secret $secret -policy-name web >"$OUTPUT"
echo '{"service": {"name": "web", "port": 8080, "token": "'$secret'", "check": {"tcp": "localhost:8080", "interval": "1s"}}}' >$files/web.json
consul reload >"$OUTPUT"
for key in config/web/colour config/ services/web/note 'other/a b/ü'; do
	printf 'blue\0\377' | consul kv put -flags 7 "$key" - >"$OUTPUT"
done

open_page consul-migration
run '2. Adopt the tokens'
run '2. Adopt the tokens'
on web2 run '3. Register the services in both systems'
eventually resolves 8600
eventually resolves 18600
CONSUL_HTTP_TOKEN=$secret run '3. Register the services in both systems'
run '4. Copy the keys and switch'
on web2 run '4. Copy the keys and switch'

eventually resolves 8600
CONSUL_HTTP_TOKEN=$(synod user token reader)
synod -q access grant reader read /
eventually consul kv get config/
consul kv export '' | cmp - keys.json
CONSUL_HTTP_TOKEN=$secret
consul kv put config/web/colour green >"$OUTPUT"
expect '^green$' synod get /config/web/colour
expect web2 consul catalog nodes -service web
exits 1 consul kv put other/key value

unset CONSUL_HTTP_TOKEN
exits 1 consul kv put config/web/colour red
run '2. Adopt the tokens'
eventually consul kv put config/web/colour red
consul services register -name open >"$OUTPUT"
exits 1 consul members
consul members -token $secret >"$OUTPUT"
consul reload >"$OUTPUT"

consul tls ca create >"$OUTPUT"
consul tls cert create -client >"$OUTPUT"
consul tls cert create -cli >"$OUTPUT"
echo $secret >default.token
on web2 run 'HTTPS, containers and the default token'
https=(-http-addr https://127.0.0.1:8501 -ca-file consul-agent-ca.pem)
eventually consul members "${https[@]}" -client-cert dc1-cli-consul-0.pem -client-key dc1-cli-consul-0-key.pem
exits 1 consul members "${https[@]}"
ip address add 172.17.0.1/32 dev lo
consul members -http-addr 172.17.0.1:8500 >"$OUTPUT"
