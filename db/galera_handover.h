/* galera_handover.h - the files that mhactl writes on a Galera host, and that its agent passes on to the hosts
 * that it invites. A host that was set up by hand has neither. */
#ifndef MHA_DB_GALERA_HANDOVER_H
#define MHA_DB_GALERA_HANDOVER_H

/* One line of words, which only mhactl interprets (client/setup/galera/galera.h). */
#define GALERA_DESCRIPTION_FILE "/etc/mha4rdb/galera.cluster"
#define GALERA_DESCRIPTION_BYTES 1024

/* All that Galera's group trusts, the same on all members: a self-signed certificate and its key, then the cluster's
 * CAs. garbd presents the former, and so do the servers of a cluster that has no CA. */
#define GALERA_CERTIFICATE_FILE "/etc/mha4rdb/galera.pem"
#define GALERA_CERTIFICATE_BYTES 16384

#endif
