# The settings of datum.service. The keys are the flags of datum-server(8).
#
# These make a cluster of one member, which only this machine can reach. For a larger cluster,
# change them before the first start: the name and the members are then in the data directory.
#
# To continue with the data of Debian's etcd-server, read /usr/share/datum/from-etcd.conf.
name: default
data-dir: /var/lib/datum
listen-client-urls: http://127.0.0.1:2379
advertise-client-urls: http://127.0.0.1:2379
listen-peer-urls: http://127.0.0.1:2380
initial-advertise-peer-urls: http://127.0.0.1:2380

# Without compaction, the history grows until the store reaches its quota.
#auto-compaction-retention: 1h

# A backup each hour. The newest 24 are kept.
#backup-dir: /var/backups/datum
