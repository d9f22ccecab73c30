# MariaDB throws away what it has only received when somebody runs STOP SLAVE; START SLAVE: like after a restart, the replica is no
# longer the member that it was, and must not be promoted while the primary is gone. Its next agent must know that, too.
cluster A B X mariadb
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 9s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.43 A its commits wait for 1 acknowledgement
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - sync {A B}, acks 1
+1s     applier B held 20s
+500ms  off A
        | 2.94 A is off
        | 2.94 - nobody serves
        replicates-anew B
        | 2.94 B receives no more
+500ms  kill agent B
        | 3.44 B agent ends
        expect serves none for 5s
        | 3.44 B dbworker ends
        | 3.54 B agent starts
        | 3.54 B dbworker starts
        | 4.59 B leads term 2
        on A
        | 8.44 A is on
        expect serves A within 5s
        | 9.94 A server starts in place
        | 9.95 B leads no more
        | 9.95 A leads term 3
        | 9.95 - primary A, epoch 3 (restart)
        | 9.95 - sync {A}, acks 0
        | 9.96 A has the record of epoch 3 written
        | 9.96 B receives from A and acknowledges
        | 9.96 - the record of epoch 3 is committed
        | 9.96 A opens
        | 9.96 A its commits wait for 1 acknowledgement
        | 9.97 A has the address
        | 9.97 - A serves
