# Only C, which stands by, receives the last writes of A. A cuts them off, and becomes the primary again while C is away. Its new
# GTIDs are higher, so its position seems to contain C's; its log does not. C says what to do.
cluster A B C mariadb
        on A B C
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        expect sync A B within 9s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.41 C server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 C receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.43 C receives no more
        | 1.44 A its commits wait for 1 acknowledgement
        | 1.44 C receives from A
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - sync {A B}, acks 1
+1s     replication to B 5s
+100ms  off A
        | 2.54 A is off
        | 2.54 - nobody serves
        replication to B 0ms
        cut C | A B
        on A
        | 2.54 A is on
        expect serves B within 20s
        | 3.55 B receives no more
        | 3.65 A leads term 3
        | 3.65 A leads no more
        | 3.65 B leads term 4
        | 3.66 - primary B, epoch 4 (failover)
        | 3.66 - sync {B}, acks 0
        | 3.66 B has the record of epoch 4 written
        | 3.66 - the record of epoch 4 is committed
        | 3.66 B opens
        | 3.67 B has the address
        | 3.67 - B serves
        expect sync B A within 20s
        | 4.06 A server starts to follow
        | 4.08 A receives from B and acknowledges
        | 4.08 B its commits wait for 1 acknowledgement
        | 4.09 - sync {B A}, acks 1
        switchover to A
        expect serves A within 5s
        | 4.09 - switchover to A is asked for
        | 4.11 B closes
        | 4.11 - nobody serves
        | 4.12 B has the address no more
        | 4.12 B leads no more
        | 4.12 A receives no more
        | 4.12 A leads term 5
        | 4.12 - primary A, epoch 5 (switchover)
        | 4.12 B its commits wait for 0 acknowledgements
        | 4.12 A has the record of epoch 5 written
        | 4.12 A its commits wait for 1 acknowledgement
        | 4.12 B receives from A and acknowledges
        | 4.13 - request: done
        | 4.13 - the record of epoch 5 is committed
        | 4.13 A opens
        | 4.14 A has the address
        | 4.14 - A serves
+1s     heal
+5s     expect waits C does not continue from its position; if that lasts, run: mhactl rebuild --node C
        | 5.14 C receives no more
        rebuild C
        expect follows C within 10s
        | 10.14 - C is to be rebuilt
        | 10.14 C is rebuilt from B
        | 10.14 C dbworker ends
        | 10.17 C server dies
        | 10.67 C dbworker starts
        | 10.67 C its rebuild ends
        | 10.67 C server starts in place
        | 10.68 - request: done: rebuilt
        | 10.68 - C is no longer rebuilt
        | 10.83 C receives from A
