/* tls_handover.h - the files from which a database host's certificate is made. mhactl writes them, and the agent
 * passes them on to the database hosts that it invites, never to an arbiter. */
#ifndef MHA_DB_TLS_HANDOVER_H
#define MHA_DB_TLS_HANDOVER_H

/* The CAs that the members trust, unless replication_ca_file names another file. Public. */
#define TLS_CA_FILE "/etc/mha4rdb/ca.pem"
/* The keys of those that mhactl issues with. Missing if the operator issues each certificate. */
#define TLS_CA_KEY_FILE "/etc/mha4rdb/ca.key"
#define TLS_PEM_BYTES 16384

/* Further names and addresses for every server's certificate, one on each line. It may be missing. */
#define TLS_NAMES_FILE "/etc/mha4rdb/server.names"
#define TLS_NAMES_BYTES 4096

#endif
