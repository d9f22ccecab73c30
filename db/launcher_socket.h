/* launcher_socket.h - where mha4rdb-galera listens (proto/launcher.proto). */
#ifndef MHA_DB_LAUNCHER_SOCKET_H
#define MHA_DB_LAUNCHER_SOCKET_H

#define LAUNCHER_SOCKET_SUFFIX ".galera" /* after the path of the server's socket */
#define LAUNCHER_MESSAGE_BYTES 4096

#endif
