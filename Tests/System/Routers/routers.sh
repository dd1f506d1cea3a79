# shellcheck shell=sh
# The first process of the routers' machine. It builds the routers, and then runs the commands on its standard input.
#
#   studio 10.1.0.0/24 - r1 - r2 (RP) - r3 - office 10.2.0.0/24
#                                        '- proxy (igmpproxy) - home 10.3.0.0/24
#
# r1 to r3 route IPv4 groups by FRR's PIM, and IPv6 groups from the studio to the office by SMCRoute.
# BusyBox has an ip of its own, so that of iproute2 is called by its path.
export PATH=/bin LD_LIBRARY_PATH=/lib
busybox mount -t proc proc /proc
busybox --install -s /bin
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
stty -echo 2>/dev/null
ln -s /run /var/run
# On the host's own kernel, the LANs' devices are moved here.
[ -e /run/native ] || for module in /modules/*; do insmod "$module"; done
until [ -n "$(/bin/ip -o link show eth2 2>/dev/null)" ]; do sleep 0.1; done
echo root:x:0:0::/:/bin/sh >/etc/passwd
printf '%s\n' root:x:0: frrvty:x:1:root >/etc/group

on() {
    name=$1
    shift
    nsenter "-n/run/netns/$name" "$@"
}

# address ROUTER DEVICE NETWORK HOST
address() {
    on "$1" /bin/ip address add "10.$3.0.$4/24" dev "$2"
    on "$1" /bin/ip address add "fd00:$3::$4/64" dev "$2" nodad
    on "$1" /bin/ip link set "$2" up
}

# connect UPPER LOWER NETWORK: the upper router is nearer to the studio, and is the default route of the lower one.
connect() {
    /bin/ip link add "$2" netns "$1" type veth peer name up0 netns "$2"
    address "$1" "$2" "$3" 1
    address "$2" up0 "$3" 2
    on "$2" /bin/ip route add 10.0.0.0/8 via "10.$3.0.1"
    on "$2" /bin/ip route add fd00::/16 via "fd00:$3::1"
}

for router in r1 r2 r3 proxy; do
    /bin/ip netns add $router
    on $router /bin/ip link set lo up
    on $router sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
done
number=0
for router in r1 r3 proxy; do
    /bin/ip link set eth$number netns $router name lan
    number=$((number + 1))
    address $router lan $number 1
done
connect r1 r2 12
connect r2 r3 23
connect r3 proxy 34
on r1 /bin/ip route add 10.0.0.0/8 via 10.12.0.2
on r1 /bin/ip route add fd00::/16 via fd00:12::2
for network in 2 3 34; do on r2 /bin/ip route add "10.$network.0.0/24" via 10.23.0.2; done
on r2 /bin/ip route add fd00:2::/64 via fd00:23::2
on r3 /bin/ip route add 10.3.0.0/24 via 10.34.0.2

# route_groups ROUTER IPV6_INPUT IPV6_OUTPUT DEVICE...
route_groups() {
    router=$1
    echo "mroute from $2 group ff15::/16 to $3" >"/run/$router.smcroute"
    shift 3
    {
        echo "ip pim rp 10.12.0.2 224.0.0.0/4"
        for device; do printf 'interface %s\n ip pim\n ip pim hello 1 30\n ip igmp\nexit\n' "$device"; done
    } >"/run/$router.pim"
    mkdir -p "/run/frr/$router"
    on "$router" zebra -d -N "$router" -u root -g root -P 0 -f /dev/null
    on "$router" pimd -d -N "$router" -u root -g root -P 0 -f "/run/$router.pim"
    # pimd holds the default table.
    on "$router" /bin/ip -6 mrule add priority 1 lookup 1
    on "$router" smcrouted -i "$router" -t 1 -f "/run/$router.smcroute"
}
route_groups r1 lan r2 lan r2
route_groups r2 up0 r3 up0 r3
route_groups r3 up0 lan up0 lan proxy
printf '%s\n' 'phyint up0 upstream' 'altnet 10.1.0.0/24' 'phyint lan downstream' >/run/proxy.conf
on proxy igmpproxy -n /run/proxy.conf </dev/null >/dev/null 2>&1 &

echo "routers are built"
while read -r line; do
    eval "$line"
    echo "end of output"
done
